package advice_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
)

const terminate = "SELECT pg_terminate_backend FROM"

// relayRole creates a role that could run a relay, and stops the relay, as a role that cannot see all
// messages does.
func relayRole(f *fixture) string {
	role := "relay_" + strings.ReplaceAll(uuid.NewString(), "-", "")
	f.exec(fmt.Sprintf(`CREATE ROLE %[1]s LOGIN; GRANT USAGE ON SCHEMA postrider TO %[1]s; GRANT ALL ON ALL TABLES IN SCHEMA postrider TO %[1]s`, role))
	f.Cleanup(func() {
		_, err := f.db.ExecContext(context.Background(), fmt.Sprintf(`DROP OWNED BY %[1]s; DROP ROLE %[1]s`, role))
		f.must(err)
	})
	f.stop(bystander)
	return role
}

// holdInboxRecord lets one transaction record a message, and a second one wait for it.
func holdInboxRecord(f *fixture, record string) {
	f.begin(record)
	duplicate := f.begin("SELECT 1")
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := duplicate.ExecContext(f.Context(), record); err == nil {
			_ = duplicate.Rollback() // or it would hold the record itself
		}
	}()
	f.Cleanup(func() { <-done })
}

// changeTable changes the message table by hand while no relay runs.
func changeTable(statement string) func(*fixture) {
	return func(f *fixture) {
		f.stop(bystander)
		f.exec(statement)
	}
}

func postgresIncidents() []incident {
	hidden, table := problem{kind: "hidden"}, problem{kind: admin.KindLog}
	return []incident{
		{
			name: "PostgreSQL, lock", open: onPostgres, problem: problem{kind: admin.KindLocked, route: "shop"},
			stage: func(f *fixture) {
				abandon("orders")(f)
				f.begin(`SELECT FROM postrider.cursor WHERE route = 'shop' FOR UPDATE`)
			},
			fixes: map[string]fix{terminate: {}},
		},
		{
			name: "PostgreSQL, frozen consumer", open: onPostgres, problem: problem{kind: admin.KindInbox},
			stage: func(f *fixture) {
				holdInboxRecord(f, fmt.Sprintf(`SET LOCAL lock_timeout = '1h'; SELECT postrider.inbox_record('billing', '%s')`, uuid.New()))
			},
			fixes: map[string]fix{terminate: {}},
		},
		{
			name: "PostgreSQL, missing privilege", open: onPostgres, problem: hidden,
			stage: func(f *fixture) { f.exec(`REVOKE SELECT ON postrider.log_0 FROM ` + relayRole(f)) },
			fixes: map[string]fix{"GRANT SELECT DELETE": {}},
		},
		{
			name: "PostgreSQL, row level security", open: onPostgres, problem: hidden,
			stage: func(f *fixture) {
				relayRole(f)
				f.exec(`ALTER TABLE postrider.log_0 ENABLE ROW LEVEL SECURITY; ALTER TABLE postrider.parked ENABLE ROW LEVEL SECURITY`)
			},
			fixes: map[string]fix{"ALTER TABLE DISABLE": {}, "ALTER ROLE BYPASSRLS": {}},
		},
		{
			name: "PostgreSQL, altered sequence", open: onPostgres, problem: table,
			stage: changeTable(`ALTER SEQUENCE postrider.log_0_seq CACHE 10`),
			fixes: map[string]fix{"ALTER SEQUENCE INCREMENT": {}},
		},
		{
			name: "PostgreSQL, dropped default", open: onPostgres, problem: table,
			stage: changeTable(`ALTER TABLE postrider.log_0 ALTER seq DROP DEFAULT`),
			fixes: map[string]fix{"ALTER TABLE ALTER": {}},
		},
		{
			name: "PostgreSQL, dropped trigger", open: onPostgres, problem: table,
			stage: changeTable(`DROP TRIGGER commit_order ON postrider.log_0`),
			fixes: map[string]fix{"migrate": {}},
		},
		{
			name: "PostgreSQL, sequence set back", open: onPostgres, problem: table,
			stage: changeTable(`SELECT setval('postrider.log_0_seq', 2)`),
			// Status does not see the bystander's unrouted message while that is beyond the sequence.
			fixes: map[string]fix{"BEGIN": {raises: []problem{stray}}},
		},
	}
}
