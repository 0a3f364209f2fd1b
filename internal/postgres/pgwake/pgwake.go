// Package pgwake has the statements with which a sleeping relay is woken on PostgreSQL. The producers' half is
// in the migration 0020_commit. docs/design/storage.md describes both.
package pgwake

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
)

const (
	// MinConnections is the size of the smallest pool whose relay listens. A smaller one shows that connections are scarce.
	MinConnections = 4
	// TestEvery is how often a listener needs a sign that notifications still reach it.
	TestEvery = 20 * time.Second
	// TestTimeout is how long a test notification may take.
	TestTimeout = 5 * time.Second

	// channel is the same for all schemas. The payload is the schema's name.
	channel = "postrider_wake"
)

// Obstacle is a reason why notifications cannot wake a relay.
type Obstacle string

// The obstacles, in the order in which Find looks for them.
const (
	None Obstacle = ""
	// Intermediary means that the process id of the connection is not the server's. A pooler may then give
	// the session to other clients, and with it the notifications.
	Intermediary Obstacle = "intermediary"
	TwoPhase     Obstacle = "two-phase commit"
	Standbys     Obstacle = "synchronous standbys"
	NoTrigger    Obstacle = "no trigger"
	// NotifyRevoked means that this role or the trigger's owner may not call pg_notify.
	NotifyRevoked Obstacle = "notify revoked"
	NoPrivileges  Obstacle = "no privileges"
)

// obstacleSQL returns what keeps commits from notifying in the quoted schema $1, whose table meta is %s.
const obstacleSQL = `(SELECT CASE
	WHEN current_setting('max_prepared_transactions') <> '0' THEN '` + TwoPhase + `'
	WHEN current_setting('synchronous_standby_names') <> '' THEN '` + Standbys + `'
	WHEN NOT fires THEN '` + NoTrigger + `'
	WHEN NOT (may_notify AND has_function_privilege('pg_catalog.pg_notify(text, text)', 'EXECUTE')) THEN '` + NotifyRevoked + `'
	WHEN NOT (has_sequence_privilege('public', budget, 'SELECT') AND has_sequence_privilege('public', budget, 'UPDATE')
		AND has_function_privilege(state, 'EXECUTE')) THEN '` + NoPrivileges + `'
	ELSE '' END FROM to_regclass($1::text || '.wake_budget') AS budget, to_regprocedure($1::text || '.idle_state(boolean)') AS state, (
		SELECT bool_and(p.oid IS NOT NULL), bool_and(has_function_privilege(proowner, 'pg_catalog.pg_notify(text, text)', 'EXECUTE'))
		FROM generate_series(0, (SELECT value::int - 1 FROM %s WHERE name = 'shards')) AS shard
		LEFT JOIN pg_catalog.pg_proc AS p ON p.oid = (SELECT tgfoid FROM pg_catalog.pg_trigger
			WHERE tgrelid = to_regclass($1::text || '.log_' || shard::text) AND tgname = 'commit_order' AND tgenabled IN ('O', 'A'))
	) AS triggers (fires, may_notify))`

// obstacleOf returns obstacleSQL for a schema, and its argument.
func obstacleOf(schema postgres.Schema) (sql, quoted string) {
	return fmt.Sprintf(string(obstacleSQL), schema.Table("meta")), postgres.Identifier(schema.Name())
}

// Find returns what keeps the connection from listening, or producers from notifying.
func Find(ctx context.Context, conn *pgx.Conn, schema postgres.Schema) (Obstacle, error) {
	sql, quoted := obstacleOf(schema)
	var found string
	var server uint32
	if err := conn.QueryRow(ctx, `SELECT pg_backend_pid(), `+sql, quoted).Scan(&server, &found); err != nil {
		return None, fmt.Errorf("find out whether notifications work: %w", err)
	}
	if server != conn.PgConn().PID() {
		return Intermediary, nil
	}
	return Obstacle(found), nil
}

// GrantSQL removes the obstacle NoPrivileges.
func GrantSQL(schema postgres.Schema) string {
	return fmt.Sprintf("GRANT SELECT, UPDATE ON SEQUENCE %s TO PUBLIC; GRANT EXECUTE ON FUNCTION %s TO PUBLIC",
		schema.Table("wake_budget"), schema.Table("idle_state"))
}

// Listen subscribes the connection, which must not be used for anything else afterwards. The server ends its session
// unless Listen is repeated about every TestEvery. So a frozen client cannot fill the server's queue of notifications.
func Listen(ctx context.Context, conn *pgx.Conn) error {
	sql := fmt.Sprintf("SET idle_session_timeout = %d; LISTEN %s", (3 * TestEvery).Milliseconds(), channel)
	return conn.PgConn().Exec(ctx, sql).Close()
}

// Await returns when a notification for the schema arrives.
func Await(ctx context.Context, conn *pgx.Conn, schema postgres.Schema) error {
	for {
		n, err := conn.WaitForNotification(ctx)
		if err != nil {
			return err
		}
		// n is nil if the pool's owner has set OnNotification, which then gets it.
		if n == nil || n.Channel == channel && n.Payload == schema.Name() {
			return nil
		}
	}
}

// A notifying commit holds a lock that all others of the server need. So ours does not wait for the disk,
// and not long for that lock.
const briefCommitSQL = `SELECT set_config('synchronous_commit', 'off', true), set_config('lock_timeout', '1s', true)`

// Arm makes the next commit notify, and sends a test notification. It does neither if that commit would not notify.
func Arm(ctx context.Context, db postgres.DB, schema postgres.Schema) error {
	obstacle, quoted := obstacleOf(schema)
	sql := briefCommitSQL + `, setval(($1::text || '.wake_budget')::regclass, 1), pg_notify($2, $3)
		WHERE pg_notification_queue_usage() <= 0.5 AND ` + obstacle + ` = ''`
	_, err := db.Exec(ctx, sql, quoted, channel, schema.Name())
	return err
}

// Notify sends a test notification, and changes nothing.
func Notify(ctx context.Context, db postgres.DB, schema postgres.Schema) error {
	_, err := db.Exec(ctx, briefCommitSQL+`, pg_notify($1, $2)`, channel, schema.Name())
	return err
}
