package cli_test

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func TestMigrateUpRepairsWhatDoctorFinds(t *testing.T) {
	for name, c := range map[string]struct{ damage, finding string }{
		"changed function": {
			`DO $do$ BEGIN EXECUTE replace(pg_get_functiondef('postrider.takes_topic'::regproc), '?', '$1'); END $do$`, "takes_topic",
		},
		"schema-only dump": {`TRUNCATE postrider.meta`, "migrate up"},
	} {
		t.Run(name, func(t *testing.T) {
			db := pgtest.Database(t)
			world{}.run(t, "migrate", "up", "--db", db, "--shards", "2").wantExit(0)
			execute(t, db, c.damage)
			diagnose(t, db).want(t, "tables", "error", c.finding)
			world{}.run(t, "migrate", "up", "--db", db).wantExit(0)
			diagnose(t, db).want(t, "tables", "ok", "2 shards")
		})
	}
}

func TestMigrateUpCompletesAnEmptySQLiteDump(t *testing.T) {
	file := filepath.Join(t.TempDir(), "shop.db")
	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, step := range []struct {
		sql, command string
		exit         int
		says         []string
	}{
		{`CREATE TABLE postrider_notes AS SELECT 1`, "migrate up --shards 2", 0, nil},
		{`DELETE FROM postrider_meta`, "migrate up --shards 3", 1, []string{"2 shards"}},
		{`SELECT 1`, "migrate up", 0, nil},
		{`SELECT * FROM postrider_notes`, "send --topic orders --payload 1", 0, nil},
		{`DELETE FROM postrider_meta`, "migrate up", 1, []string{"partial restore"}},
	} {
		if _, err := db.ExecContext(t.Context(), step.sql); err != nil {
			t.Fatal(err)
		}
		world{}.run(t, append(strings.Fields(step.command), "--db", "sqlite:"+file)...).wantExit(step.exit, step.says...)
	}
}

func TestMigrateUpReportsEditedFunctions(t *testing.T) {
	const edit = `DO $do$ BEGIN EXECUTE replace(pg_get_functiondef('postrider.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)'::regprocedure),
		'RETURN id;', 'PERFORM 1; RETURN id;'); END $do$`
	db := pgtest.Database(t)
	up := []string{"migrate", "up", "--db", db}
	world{}.run(t, up...).wantExit(0)
	execute(t, db, edit)
	world{}.run(t, up...).wantExit(0, "edited functions stay as they are", "enqueue", "migrate up --restore-functions")
	diagnose(t, db).want(t, "tables", "warning", "enqueue")

	world{}.run(t, append(up, "--restore-functions")...).wantExit(0)
	diagnose(t, db).want(t, "tables", "ok", "4 shards")

	world{}.run(t, "migrate", "up", "--restore-functions", "--db", "sqlite:"+filepath.Join(t.TempDir(), "shop.db")).wantExit(2, "only for PostgreSQL")
}
