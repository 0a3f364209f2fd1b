package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// Doctor runs the queries behind `postrider doctor`: it inspects a server for anything that could
// keep Postrider from working, and changes nothing. Each query runs in its own short transaction,
// so a missing privilege for one does not affect the others. Doctor works on a standby, through a
// pooler and with any search_path. It reads only catalogs, statistics and a bounded part of each
// message table. It is safe for concurrent use.
type Doctor struct {
	db     DB
	schema Schema
}

// NewDoctor returns a Doctor for the tables of a schema. The tables need not exist. db is usually a
// pool.
func NewDoctor(db DB, schema Schema) *Doctor { return &Doctor{db: db, schema: schema} }

// askTimeout is how long a statement of one question may run. The answers take milliseconds,
// unless somebody has locked a table.
const askTimeout = 5 * time.Second

// ownSessionSQL makes names mean PostgreSQL's own objects, whatever the session's search_path
// is. Through a pooler, the session is not ours.
const ownSessionSQL = `SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true),
	pg_catalog.set_config('statement_timeout', $1::pg_catalog.text, true), pg_catalog.set_config('jit', 'off', true)`

// ask runs fn in a transaction for one question. The transaction is READ COMMITTED, whatever
// the role's default is, because a standby has no SERIALIZABLE.
func (d *Doctor) ask(ctx context.Context, about string, fn func(ctx context.Context, tx pgx.Tx) error) error {
	// A server that does not answer at all does not end its statements either.
	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	err := pgtx.Run(ctx, d.db, pgtx.Read, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, ownSessionSQL, fmt.Sprint(askTimeout.Milliseconds())); err != nil {
			return err
		}
		return fn(ctx, tx)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", about, err)
	}
	return nil
}

// ServerFacts describes a server's version and settings.
type ServerFacts struct {
	Version  string // for example 15.14
	Number   int    // for example 150014
	Database string
	Standby  bool
	// Managed is ManagedRDS, ManagedCloudSQL or ManagedAzure. It is empty for any other server.
	Managed string
	// WALLevel is the setting wal_level. Streaming the write-ahead log needs the value logical.
	WALLevel string
	// Senders is the current number of replication connections, and MaxSenders their limit.
	Senders, MaxSenders int
	// MaxSlots is the setting max_replication_slots.
	MaxSlots int
	// SynchronousStandbys is the setting synchronous_standby_names. If it is empty, no commit
	// waits for a standby.
	SynchronousStandbys string
	// SynchronousCommit is the setting synchronous_commit of this session.
	SynchronousCommit string
	// Unsafe lists which of the settings fsync and full_page_writes are off. A crash may then lose
	// commits. On Neon it is empty, because durability comes from its storage service
	// (https://neon.tech/docs/reference/compatibility).
	Unsafe []string
	// Autovacuum is true if both autovacuum and the statistics that it needs are enabled.
	Autovacuum bool
	// FreezeMaxAge is the setting autovacuum_freeze_max_age. FailsafeAge is the age at which vacuum
	// skips all other work to freeze rows. Both are measured in transactions.
	FreezeMaxAge, FailsafeAge int64
	// OldestDatabase is the database with the oldest transaction ids. OldestAge is their age, as
	// a number of transactions.
	OldestDatabase string
	OldestAge      int64
}

// The server raises vacuum_failsafe_age to at least 1.05 times autovacuum_freeze_max_age
// (PostgreSQL documentation, "vacuum_failsafe_age").
const serverFactsSQL = `SELECT current_setting('server_version'), current_setting('server_version_num')::int, current_database()::text, pg_is_in_recovery(),
		` + managedSQL + `,
		current_setting('wal_level'), (SELECT count(*) FROM pg_stat_replication)::int, current_setting('max_wal_senders')::int,
		current_setting('max_replication_slots')::int, current_setting('synchronous_standby_names'), current_setting('synchronous_commit'),
		ARRAY(SELECT s FROM unnest(ARRAY['fsync', 'full_page_writes']) AS s WHERE current_setting(s) = 'off'
			AND NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'neon_superuser' AND current_setting('synchronous_standby_names') = 'walproposer')),
		current_setting('autovacuum')::boolean AND current_setting('track_counts')::boolean,
		current_setting('autovacuum_freeze_max_age')::bigint, greatest(coalesce(current_setting('vacuum_failsafe_age', true), '1600000000')::bigint, current_setting('autovacuum_freeze_max_age')::bigint * 105 / 100), o.datname::text, age(o.datfrozenxid)::bigint
	FROM (SELECT datname, datfrozenxid FROM pg_database ORDER BY age(datfrozenxid) DESC LIMIT 1) AS o`

// Server returns the server's version and settings.
func (d *Doctor) Server(ctx context.Context) (f ServerFacts, err error) {
	err = d.ask(ctx, "read the server's settings", func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, serverFactsSQL).Scan(&f.Version, &f.Number, &f.Database, &f.Standby, &f.Managed, &f.WALLevel, &f.Senders, &f.MaxSenders,
			&f.MaxSlots, &f.SynchronousStandbys, &f.SynchronousCommit, &f.Unsafe, &f.Autovacuum, &f.FreezeMaxAge, &f.FailsafeAge, &f.OldestDatabase, &f.OldestAge)
	})
	return f, err
}

// clockReads is how often Clock asks for the time. The fastest answer is the most exact one.
const clockReads = 5

// Clock returns how far the server's clock is ahead of this machine's. within is the margin of
// error: half of the query's round-trip time.
func (d *Doctor) Clock(ctx context.Context) (ahead, within time.Duration, err error) {
	err = d.ask(ctx, "compare the clocks", func(ctx context.Context, tx pgx.Tx) error {
		for i := range clockReads {
			var there time.Time
			before := time.Now()
			if err := tx.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&there); err != nil {
				return err
			}
			took := time.Since(before)
			if half := took / 2; i == 0 || half < within {
				// Round removes the monotonic clock, which the server does not have.
				ahead, within = there.Sub(before.Round(0).Add(half)), half
			}
		}
		return nil
	})
	return ahead, within, err
}

// RoleFacts describes a role's server-wide privileges and settings.
type RoleFacts struct {
	// Name is the role that statements run as (current_user). Login is the role that logged in
	// (session_user). The replication privilege is that of Login.
	Name, Login string
	Superuser   bool
	// Replication is true if the role may replicate: as a superuser, by its attribute
	// REPLICATION, or as a member of the role ReplicationBy.
	Replication   bool
	ReplicationBy string
	// ReadsStatistics is true if the role can see the activity of other sessions.
	ReadsStatistics bool
	// ReadOnly is true if the role's transactions are read-only by default
	// (default_transaction_read_only).
	ReadOnly bool
	// LosesCommits lists the roles and databases for which synchronous_commit is off. Each entry
	// can follow the word ALTER in a statement, and begins with ROLE or DATABASE.
	LosesCommits []string
}

// A role inherits the right to replicate only from a role that comes with RDS, never from an
// ordinary one.
const roleFactsSQL = `SELECT current_user::text, session_user::text, r.rolsuper, r.rolsuper OR r.rolreplication OR m.member IS NOT NULL, coalesce(m.member, ''),
		pg_has_role(current_user, 'pg_read_all_stats', 'USAGE'), current_setting('default_transaction_read_only')::boolean,
		ARRAY(SELECT CASE WHEN s.setrole = 0 THEN 'DATABASE ' || quote_ident(b.datname::text)
				WHEN s.setdatabase = 0 THEN 'ROLE ' || quote_ident(o.rolname::text)
				ELSE 'ROLE ' || quote_ident(o.rolname::text) || ' IN DATABASE ' || quote_ident(b.datname::text) END AS name
			FROM pg_db_role_setting AS s LEFT JOIN pg_database AS b ON b.oid = s.setdatabase LEFT JOIN pg_roles AS o ON o.oid = s.setrole
			WHERE (s.setdatabase = 0 OR b.datname = current_database()) AND EXISTS (SELECT FROM unnest(s.setconfig) AS c WHERE c ~* '^synchronous_commit=(off|false|no|0)$')
			ORDER BY name)
	FROM pg_roles AS r LEFT JOIN (SELECT rolname::text AS member FROM pg_roles AS p WHERE p.rolname = 'rds_replication' AND pg_has_role(session_user, p.oid, 'MEMBER')) AS m ON true
	WHERE r.rolname = session_user`

// Role returns the server-wide privileges and settings of the connection's role.
func (d *Doctor) Role(ctx context.Context) (f RoleFacts, err error) {
	err = d.ask(ctx, "read the role's attributes", func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, roleFactsSQL).Scan(&f.Name, &f.Login, &f.Superuser, &f.Replication, &f.ReplicationBy, &f.ReadsStatistics, &f.ReadOnly, &f.LosesCommits)
	})
	return f, err
}

// Identifier returns a name as a quoted SQL identifier.
func Identifier(name string) string { return pgx.Identifier{name}.Sanitize() }

// Literal returns text as an SQL string literal that has the same meaning in every session,
// whatever its settings.
func Literal(text string) string { return EscapeLiteral(text) }

// OpenTransaction is a transaction that is open on the server.
type OpenTransaction struct {
	// Age is how long it has been open. It is -1 if the role lacks the privilege to see that.
	Age time.Duration
	// PID is the backend's process id. It is 0 for a prepared transaction, whose name is in
	// Prepared.
	PID      int
	Prepared string
	Database string
	// Here is true if the transaction is in the database that holds Postrider's tables.
	Here              bool
	User, Application string
	// State is the session's state in pg_stat_activity, or "waiting for a synchronous standby". It is
	// empty if the role lacks the privilege to see it, and for a prepared transaction.
	State string
	// HasID is true if the transaction has written, and so has a transaction id. A replication slot
	// that is being created waits for such a transaction.
	HasID bool
	// Holds is how far this transaction holds back vacuum: the number of transactions that have
	// begun since the oldest state of the data that it can still see. 0 means not at all.
	Holds int64
}

// maxOpenTransactions is how many transactions are read at most. A server has fewer connections.
const maxOpenTransactions = 10_000

// Every role sees the ids and snapshots of others, but not their times and states. The
// transactions of vacuum are left out, because they hold nothing up.
const openSQL = `SELECT coalesce(extract(epoch FROM clock_timestamp() - a.xact_start) * 1e6, -1)::bigint, a.pid, '', coalesce(a.datname::text, ''), coalesce(a.datname = current_database(), false),
		coalesce(a.usename::text, ''), coalesce(a.application_name, ''), ` + sessionStateSQL + `, a.backend_xid IS NOT NULL,
		greatest(coalesce(age(a.backend_xid), 0), coalesce(age(a.backend_xmin), 0))::bigint
	FROM pg_stat_activity AS a
	WHERE a.pid <> pg_backend_pid() AND a.usesysid IS NOT NULL AND a.backend_type IS DISTINCT FROM 'autovacuum worker' AND (a.backend_xid IS NOT NULL OR a.backend_xmin IS NOT NULL OR a.xact_start IS NOT NULL)
	UNION ALL
	SELECT (extract(epoch FROM clock_timestamp() - p.prepared) * 1e6)::bigint, 0, p.gid, p.database::text, p.database = current_database(), p.owner::text, '', '', true, age(p.transaction)::bigint
	FROM pg_prepared_xacts AS p
	LIMIT $1`

// Open returns the open transactions of the whole server, oldest first. Those whose age the role
// cannot see come last, in descending order of Holds.
func (d *Doctor) Open(ctx context.Context) (open []OpenTransaction, err error) {
	err = d.ask(ctx, "read the open transactions", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, openSQL, maxOpenTransactions)
		if err != nil {
			return err
		}
		open, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (o OpenTransaction, err error) {
			var age int64
			err = row.Scan(&age, &o.PID, &o.Prepared, &o.Database, &o.Here, &o.User, &o.Application, &o.State, &o.HasID, &o.Holds)
			if o.Age = -1; age >= 0 {
				o.Age = time.Duration(age) * time.Microsecond
			}
			return o, err
		})
		return err
	})
	slices.SortStableFunc(open, func(a, b OpenTransaction) int {
		if a.Age != b.Age {
			return int(max(min(b.Age-a.Age, 1), -1))
		}
		return int(max(min(b.Holds-a.Holds, 1), -1))
	})
	return open, err
}

// namesakeSQL is true if a role that can log in has the schema's name {name}, and creates its
// tables in that schema. PostgreSQL's search_path begins with "$user", unless a setting for the
// role or the database says otherwise. The setting that counts for the role is sorted first.
const namesakeSQL = `EXISTS (SELECT FROM pg_catalog.pg_roles AS r WHERE r.rolname = {name} AND r.rolcanlogin
		AND pg_catalog.split_part(coalesce((SELECT pg_catalog.split_part(c, '=', 2)
			FROM pg_catalog.pg_db_role_setting AS s, pg_catalog.unnest(s.setconfig) AS c
			WHERE pg_catalog.starts_with(c, 'search_path=') AND s.setrole IN (r.oid, 0)
				AND s.setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database()))
			ORDER BY s.setrole = 0, s.setdatabase = 0 LIMIT 1), '"$user"'), ',', 1) IN ('"$user"', pg_catalog.quote_ident({name})))`

// Namesake reports whether a login role has the same name as the schema, and a search_path that
// begins with it. Tables that such a role creates with an unqualified name end up among the
// outbox's tables. The query needs no privileges, and the schema need not exist.
func (d *Doctor) Namesake(ctx context.Context) (is bool, err error) {
	err = d.ask(ctx, "look for a role with the schema's name", func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT `+strings.ReplaceAll(namesakeSQL, "{name}", "$1::text"), d.schema.Name()).Scan(&is)
	})
	return is, err
}

// PartNamesake returns the statement that fixes what [Doctor.Namesake] reports: it changes the
// role's search_path so that its new tables go to the schema public. The role still finds the
// tables that it already has in s.
func (s Schema) PartNamesake() string {
	return "ALTER ROLE " + s.Quoted() + " SET search_path = public, " + s.Quoted()
}

// These constants name the managed PostgreSQL services, which have their own ways to change
// settings and grant privileges.
const (
	ManagedRDS      = "rds" // also Aurora
	ManagedCloudSQL = "cloudsql"
	ManagedAzure    = "azure"
)

// managedSQL recognizes such a service by a role that it creates.
const managedSQL = `coalesce((SELECT min(m.kind) FROM (VALUES ('rds_superuser', 'rds'), ('cloudsqlsuperuser', 'cloudsql'), ('azure_pg_admin', 'azure')) AS m (role, kind)
			JOIN pg_catalog.pg_roles AS r ON r.rolname::text = m.role), '')`

// ReadManaged returns the managed service that runs the server: ManagedRDS, ManagedCloudSQL,
// ManagedAzure, or "" for any other server.
func ReadManaged(ctx context.Context, db Querier) (kind string, err error) {
	if err := db.QueryRow(ctx, "SELECT "+managedSQL).Scan(&kind); err != nil {
		return "", fmt.Errorf("find out which service runs the server: %w", err)
	}
	return kind, nil
}

// SettingAdvice returns instructions for changing a server setting. managed is the result of
// [ReadManaged]. restart is true if the change requires a server restart.
func SettingAdvice(managed, name, value string, restart bool) string {
	where := ""
	switch managed {
	case ManagedRDS:
		where = "in the parameter group"
		if name == "wal_level" {
			name, value = "rds.logical_replication", "1"
		}
	case ManagedCloudSQL:
		where = "as a flag of the instance"
		if name == "wal_level" {
			name, value = "cloudsql.logical_decoding", "on"
		}
	case ManagedAzure:
		where = "in the server parameters"
	default:
		then := "; SELECT pg_reload_conf()"
		if restart {
			then = ";    -- then restart the server"
		}
		return fmt.Sprintf("ALTER SYSTEM SET %s = '%s'%s", name, value, then)
	}
	advice := fmt.Sprintf("%s: %s = %s", where, name, value)
	if restart {
		advice += "; then restart the instance"
	}
	return advice
}

// ReplicationAdvice returns the SQL that allows a role to replicate. managed is the result of
// [ReadManaged].
func ReplicationAdvice(managed, role string) string {
	if managed == ManagedRDS {
		return "GRANT rds_replication TO " + Identifier(role)
	}
	return "ALTER ROLE " + Identifier(role) + " REPLICATION"
}
