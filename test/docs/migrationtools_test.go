package docs

import (
	"context"
	"errors"
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// A migrationTool is what a tool does to a file.
type migrationTool struct {
	begins bool // a transaction; otherwise PostgreSQL does, for what comes in one Exec
	split  func(file string) []string
}

var migrationTools = map[string]migrationTool{
	// https://documentation.red-gate.com/fd/flyway-execute-in-transaction-setting-277578997.html
	"Flyway": {begins: true, split: statements},
	// ariga.io/atlas/sql/migrate: Executor and Scanner
	"Atlas": {begins: true, split: statements},
	// https://github.com/golang-migrate/migrate/blob/master/database/pgx/v5/README.md, "Multi-statement mode"
	"golang-migrate": {split: whole},
	// github.com/jackc/tern/v2/migrate: Migrator.MigrateTo
	"tern": {begins: true, split: whole},
	// https://github.com/pressly/goose/blob/main/README.md, "SQL Migrations"
	"goose": {begins: true, split: marked("-- +goose ")},
	// https://github.com/rubenv/sql-migrate/blob/master/README.md, "Writing migrations"
	"sql-migrate": {begins: true, split: marked("-- +migrate ")},
}

func whole(file string) []string { return []string{file} }

// statements end with a semicolon that is in no comment and no quotes.
func statements(file string) (all []string) {
	token := regexp.MustCompile(`--.*|'[^']*'|"[^"]*"|\$\w*\$|;`)
	begin, at := 0, 0
	for {
		found := token.FindStringIndex(file[at:])
		if found == nil {
			return all
		}
		text := file[at+found[0] : at+found[1]]
		at += found[1]
		switch text[0] {
		case '$':
			at += strings.Index(file[at:], text) + len(text)
		case ';':
			all = append(all, file[begin:at])
			begin = at
		}
	}
}

// marked splits at semicolons that end a line, but not between two marks.
func marked(prefix string) func(string) []string {
	return func(file string) (all []string) {
		_, file, _ = strings.Cut(file, prefix+"Up\n")
		for i, part := range regexp.MustCompile(regexp.QuoteMeta(prefix)+`Statement(Begin|End)\n`).Split(file, -1) {
			if i%2 == 0 {
				all = append(all, strings.SplitAfter(part, ";\n")...)
			} else {
				all = append(all, part)
			}
		}
		return all
	}
}

func (tool migrationTool) run(ctx context.Context, conn *pgx.Conn, file string) error {
	if tool.begins {
		if _, err := conn.Exec(ctx, `BEGIN`); err != nil {
			return err
		}
	}
	for _, sql := range tool.split(file) {
		if _, err := conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			return err
		}
	}
	if tool.begins && conn.PgConn().TxStatus() != 'T' {
		return errors.New("the script has ended the tool's transaction")
	}
	if _, err := conn.Exec(ctx, `INSERT INTO tool_versions VALUES (1)`); err != nil || !tool.begins {
		return err
	}
	_, err := conn.Exec(ctx, `COMMIT`)
	return err
}

// Each tool takes the file that the document makes for it, also where somebody else
// made the schema and the tool's role may create none.
func TestDocumentedMigrationTools(t *testing.T) {
	bin := filepath.Dir(programs.Path(programs.Postrider))
	const role = "t_migration_tools"
	server := connect(t, pgtest.Database(t))
	exec(t, server, `DROP ROLE IF EXISTS `+role)
	exec(t, server, `CREATE ROLE `+role)
	t.Cleanup(func() { exec(t, server, `DROP ROLE `+role) })

	seen := 0
	for _, block := range blocksOf(t, postgresql, "sh") {
		for _, example := range regexp.MustCompile(`(?m)^# (\S+).*\n(.+ migrations/.+)$`).FindAllStringSubmatch(block, -1) {
			tool, ok := migrationTools[example[1]]
			if seen++; !ok {
				t.Errorf("nothing is known of %s", example[1])
				continue
			}
			t.Run(example[1], func(t *testing.T) {
				db, dir := pgtest.Database(t), t.TempDir()
				pool := connect(t, db)
				exec(t, pool, `CREATE SCHEMA postrider AUTHORIZATION `+role)
				exec(t, pool, `CREATE TABLE tool_versions (n int)`)
				exec(t, pool, `GRANT INSERT ON tool_versions TO `+role)
				if err := os.Mkdir(filepath.Join(dir, "migrations"), 0o700); err != nil {
					t.Fatal(err)
				}
				command := osexec.CommandContext(t.Context(), "sh", "-ec", example[2])
				command.Dir, command.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
				if out, err := command.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				files, err := filepath.Glob(filepath.Join(dir, "migrations", "*.sql"))
				if err != nil || len(files) != 1 {
					t.Fatal(files, err)
				}
				file, err := os.ReadFile(files[0])
				if err != nil {
					t.Fatal(err)
				}
				conn, err := pgx.Connect(t.Context(), db+"&role="+role)
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close(context.WithoutCancel(t.Context()))
				if err := tool.run(t.Context(), conn, string(file)); err != nil {
					t.Fatal(err)
				}
				if status, err := postgres.ReadStatus(t.Context(), pool, ""); err != nil || len(status.Pending) > 0 {
					t.Errorf("%+v, %v", status, err)
				}
			})
		}
	}
	if want := strings.Count(strings.Join(blocksOf(t, postgresql, "sh"), ""), "migrations/"); seen == 0 || seen != want {
		t.Errorf("%d of %d examples were tried", seen, want)
	}
}
