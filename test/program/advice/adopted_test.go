package advice_test

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// adopt creates the table outbox, and adopts it with these flags. Its route has the same name.
func adopt(f *fixture, flags ...string) {
	f.exec(`CREATE TABLE outbox (id bigserial PRIMARY KEY, key text, payload text DEFAULT '{}', status text DEFAULT 'pending')`)
	f.mustRun(append([]string{"adopt", "--table", "outbox", "--yes"}, flags...)...)
	serveAdopted(f)
}

func serveAdopted(f *fixture) { f.serve("outbox", "outbox") }

// afterMove adopts the table, and then runs a statement.
func afterMove(statement string) func(*fixture) {
	return func(f *fixture) {
		adopt(f, "--move")
		f.exec(statement)
	}
}

// interrupt runs a step of adopt that must not finish.
func interrupt(f *fixture, flags ...string) {
	if code, output := f.postrider(append([]string{"adopt", "--table", "outbox", "--yes"}, flags...)...); code == 0 {
		f.Fatalf("the step has finished:\n%s", output)
	}
}

// olderTriggerSQL replaces the trigger by one that does not compute virtual generated columns.
const olderTriggerSQL = `DO $do$ BEGIN EXECUTE (
	SELECT format('CREATE OR REPLACE FUNCTION %s() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$BEGIN PERFORM postrider."%s"(NEW); RETURN NULL; END$$',
		oid::regproc, replace(proname, '_trigger', '_take')) FROM pg_proc WHERE proname ~ '^adopted.*trigger');
	END $do$;
	UPDATE postrider.meta SET value = value::jsonb - 'virtual' WHERE name ~ '^adopted'`

func onPostgres18(t *testing.T) *fixture {
	return onPostgresAt(t, pgtest.DatabaseOn(t, pgtest.ServerOf(t, pgserver.Version18)))
}

func adoptedIncidents() []incident {
	adopted := problem{kind: "adopted", route: "outbox"}
	paused := []problem{{kind: admin.KindPaused, route: "outbox"}}
	return []incident{
		{
			name: "adopted, before the switch", open: onPostgres, problem: adopted,
			stage: func(f *fixture) {
				adopt(f)
				f.exec(`INSERT INTO outbox (key) VALUES ('row-1')`)
			},
			fixes: map[string]fix{"adopt --table --switch --yes": {resumes: "outbox", alsoEnds: paused, changes: states{"outbox/row-1": sent}}},
		},
		{
			name: "adopted, interrupted move", open: onPostgres, problem: adopted,
			stage: func(f *fixture) {
				f.exec(`CREATE TABLE outbox (id bigserial PRIMARY KEY, key text, payload text DEFAULT '{}', status text DEFAULT 'pending');
					INSERT INTO outbox (key) VALUES ('row-1');
					ALTER DOMAIN postrider.message_payload ADD CONSTRAINT interrupt CHECK (value <> '{}') NOT VALID`)
				interrupt(f, "--move")
				f.exec(`ALTER DOMAIN postrider.message_payload DROP CONSTRAINT interrupt`)
				serveAdopted(f)
			},
			fixes: map[string]fix{"adopt --table --move --yes": {resumes: "outbox", alsoEnds: paused, changes: states{"outbox/row-1": sent}}},
		},
		{
			name: "adopted, interrupted undo", open: onPostgres, problem: adopted,
			stage: func(f *fixture) {
				adopt(f, "--move")
				f.stop("outbox")
				f.exec(`INSERT INTO outbox (key) VALUES ('row-1')`)
				interrupt(f, "--undo", "--timeout", "0s")
				serveAdopted(f)
				f.await(states{"outbox/row-1": sent})
			},
			fixes: map[string]fix{"adopt --table --undo --yes": {}},
		},
		{
			name: "adopted, disabled trigger", open: onPostgres, problem: adopted,
			stage: afterMove(`ALTER TABLE outbox DISABLE TRIGGER USER; INSERT INTO outbox (key) VALUES ('row-1')`),
			fixes: map[string]fix{"adopt --table --repair --yes": {changes: states{"outbox/row-1": sent}}},
		},
		{
			name: "adopted, virtual column", open: onPostgres18, problem: adopted,
			stage: func(f *fixture) {
				f.exec(`CREATE TABLE outbox (id bigserial PRIMARY KEY, key text, doc text, payload text GENERATED ALWAYS AS (upper(doc)), status text DEFAULT 'pending')`)
				f.mustRun("adopt", "--table", "outbox", "--move", "--yes")
				serveAdopted(f)
				f.exec(olderTriggerSQL)
			},
			fixes: map[string]fix{"adopt --table --again --yes": {}},
		},
		{
			name: "adopted, trigger that repeats ids", open: onPostgres, problem: adopted,
			stage: afterMove(`UPDATE postrider.meta SET value = value::jsonb || '{"version": 1}' WHERE name ~ '^adopted'`),
			fixes: map[string]fix{"adopt --table --again --yes": {}},
		},
		{
			name: "adopted, dropped table", open: onPostgres, problem: adopted,
			stage: afterMove(`DROP TABLE outbox CASCADE`),
			fixes: map[string]fix{"DROP FUNCTION IF": {}},
		},
		{
			name: "adopted, renamed table", open: onPostgres, problem: adopted,
			stage: afterMove(`ALTER TABLE outbox RENAME TO events`),
			fixes: map[string]fix{"UPDATE SET jsonb_build_object": {}},
		},
		{
			name: "adopted, row that arrives as sent", open: onPostgres, problem: adopted,
			stage: afterMove(`INSERT INTO outbox (key, status) VALUES ('row-1', 'sent')`),
			fixes: map[string]fix{"SELECT setval": {}},
		},
		{
			name: "adopted, rejected row", open: onPostgres, problem: adopted,
			stage: afterMove(`INSERT INTO outbox (id, key) VALUES (4711, repeat('k', 2000))`),
			shows: map[string][]string{"SELECT FROM": {"4711"}},
		},
	}
}
