package sqlitestore

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

//go:embed migrations/*.sql
var migrationFiles embed.FS

// history is all migrations, in their order. The tables have version n after the first n
// migrations. Programs of the version before keep running during a migration. The type history of
// package pgstore says what a migration may do meanwhile.
type history []migration

// migration is one step. Its SQL is in NNNN_name.sql, and in NNNN_name.shard.sql, which runs once
// for each shard. The line "-- postrider:compatible_from N" means that programs may go on if they
// know version N or a later one.
type migration struct {
	number, compatibleFrom int
	name                   string
	once, perShard         string
}

// knownMigrations returns the migrations that this program has.
var knownMigrations = sync.OnceValues(func() (history, error) { return readHistory(migrationFiles) })

var compatibleLine = regexp.MustCompile(`(?m)^-- postrider:compatible_from ([0-9]+)$`)

// readHistory reads the folder migrations. The numbers begin at 1 and have no gaps.
func readHistory(files fs.FS) (history, error) {
	entries, err := fs.ReadDir(files, "migrations")
	if err != nil {
		return nil, fmt.Errorf("read the migrations: %w", err)
	}
	var all history
	for _, e := range entries { // sorted by name
		if strings.HasSuffix(e.Name(), ".shard.sql") {
			continue
		}
		m, err := readMigration(files, e.Name(), len(all)+1)
		if err != nil {
			return nil, fmt.Errorf("read migration %s: %w", e.Name(), err)
		}
		all = append(all, m)
	}
	return all, nil
}

func readMigration(files fs.FS, file string, number int) (migration, error) {
	m := migration{number: number, name: strings.TrimSuffix(file, ".sql")}
	if !strings.HasPrefix(m.name, fmt.Sprintf("%04d_", number)) {
		return m, fmt.Errorf("number %04d is due", number)
	}
	once, err := fs.ReadFile(files, "migrations/"+file)
	if err != nil {
		return m, err
	}
	perShard, err := fs.ReadFile(files, "migrations/"+m.name+".shard.sql")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return m, err
	}
	m.once, m.perShard = string(once), string(perShard)
	compatible := compatibleLine.FindStringSubmatch(m.once)
	if compatible == nil {
		return m, errors.New("it does not say which version it is compatible_from")
	}
	if m.compatibleFrom, err = strconv.Atoi(compatible[1]); err != nil || m.compatibleFrom < 1 || m.compatibleFrom > number {
		return m, fmt.Errorf("compatible_from %s is not between 1 and its own number", compatible[1])
	}
	return m, nil
}

// compatibleFrom returns the lowest version that a program must know to use tables of the latest
// version.
func (h history) compatibleFrom() (from int) {
	for _, m := range h {
		from = max(from, m.compatibleFrom)
	}
	return from
}

func (m migration) script(shards int) string {
	script := "-- " + m.name + "\n" + withOptionalInbox(m.once)
	if m.perShard != "" {
		for shard := range shards {
			script += strings.ReplaceAll(m.perShard, "{shard}", strconv.Itoa(shard))
		}
	}
	return script
}
