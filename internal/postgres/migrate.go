package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// DefaultShards is the number of shards of a new store.
const DefaultShards = 4

// MaxShards is the maximum number of shards. Each shard has its own table.
const MaxShards = 64

// DefaultMigrateTimeout is how long Migrate keeps trying, unless Options.Timeout is set.
const DefaultMigrateTimeout = 5 * time.Minute

// minServer is the first server with multirange types (PostgreSQL 14).
const minServer = 140000

// Options configures Migrate, MigrateInbox, Script and RolesScript. The zero value is ready to use.
type Options struct {
	Schema Schema // DefaultSchema if empty
	// Shards is the number of shards of a new store, from 1 to MaxShards. Only `postrider reshard`
	// changes it later; Migrate then accepts the earlier number with a warning. 0 means DefaultShards
	// for a new store, and the current number for an existing one.
	Shards int
	// Timeout is how long Migrate keeps trying while other transactions hold locks that it
	// needs. The default is DefaultMigrateTimeout.
	Timeout time.Duration
	// Waiting, if set, is called after each attempt that gave up waiting for other transactions'
	// locks. It runs on the goroutine that called Migrate.
	Waiting func(Wait)
	// From is the tables' current version. Script omits the migrations up to it. 0 means that there
	// are no tables.
	From int
	// NoTransaction omits BEGIN and COMMIT from Script and RolesScript, for tools that run a script
	// in their own transaction.
	NoTransaction bool
	// RestoreFunctions makes Migrate restore the bodies of functions that were edited by hand.
	RestoreFunctions bool
	// Logger gets the warnings of Migrate. The default is slog.Default().
	Logger *slog.Logger
}

func (o Options) validate() error {
	errs := []error{o.Schema.Validate()}
	if o.Shards < 0 || o.Shards > MaxShards {
		errs = append(errs, fmt.Errorf("shards: %d is not between 1 and %d", o.Shards, MaxShards))
	}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout %s is negative", o.Timeout))
	}
	return errors.Join(errs...)
}

const (
	// lockWait is how long an attempt waits for its locks. All others wait behind it meanwhile,
	// even an INSERT. The server ends a transaction in a deadlock after deadlock_timeout (1 s).
	// lockWait is shorter, so an attempt gives way before the server ends a transaction of
	// others.
	lockWait = 500 * time.Millisecond
	// The pause between two attempts is at least as long as others had to wait.
	firstPause, longestPause = lockWait, 10 * time.Second
)

// ErrLocked means that other transactions held locks on the tables until Options.Timeout expired.
var ErrLocked = errors.New("long-running transactions hold locks on the tables")

// errBusy means that an attempt ended because of the locks of other transactions.
var errBusy = errors.New("other transactions hold locks")

// Migrate brings the schema up to date. pgstore.Migrate documents it.
func Migrate(ctx context.Context, db DB, opts Options) ([]string, error) {
	h, err := knownMigrations()
	if err != nil {
		return nil, err
	}
	return h.migrate(ctx, db, opts)
}

func (h history) migrate(ctx context.Context, db DB, opts Options) ([]string, error) {
	started := time.Now()
	applied, err := retryMigration(ctx, db, opts, started, nothingChanged, h.attempt)
	if err != nil {
		return nil, err
	}
	installed, err := h.installTriggers(ctx, db, opts, started)
	if installed && len(applied) == 0 {
		applied = []string{installation}
	}
	return applied, err
}

const nothingChanged = "nothing was changed"

// migrationAttempt returns the names of what it has applied.
type migrationAttempt func(context.Context, pgx.Tx, Options) ([]string, error)

// retryMigration runs attempt in a transaction. It tries again while others hold the locks, until opts.Timeout has passed
// since started. The error then says undone.
func retryMigration(ctx context.Context, db DB, opts Options, started time.Time, undone string, attempt migrationAttempt) ([]string, error) {
	if err := opts.validate(); err != nil {
		return nil, err
	}
	timeout := opts.Timeout
	if timeout == 0 {
		timeout = DefaultMigrateTimeout
	}
	deadline := started.Add(timeout)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		began := time.Now()
		var applied []string
		// At any other level, the statements after the wait for the lock would still see the old
		// state.
		err := pgtx.Run(ctx, db, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) (err error) {
			applied, err = attempt(ctx, tx, opts)
			return err
		})
		if err == nil {
			return applied, nil
		}
		if !errors.Is(asBusy(err), errBusy) {
			return nil, fmt.Errorf("migrate schema %s: %w", opts.Schema.Name(), err)
		}
		wait := Wait{Pause: pause + rand.N(pause/4), Left: time.Until(deadline)}
		if wait.Holders, err = readHolders(ctx, db, opts.Schema, time.Since(began)); err != nil {
			return nil, fmt.Errorf("migrate schema %s: %w", opts.Schema.Name(), err)
		}
		if wait.Left < wait.Pause {
			return nil, fmt.Errorf("migrate schema %s: %s in %s: %w: %s", opts.Schema.Name(), undone, timeout, ErrLocked, wait.HeldBy())
		}
		if opts.Waiting != nil {
			opts.Waiting(wait)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("migrate schema %s: %w", opts.Schema.Name(), ctx.Err())
		case <-time.After(wait.Pause):
		}
	}
}

// asBusy turns PostgreSQL's errors about locks into errBusy.
func asBusy(err error) error {
	if code := SQLState(err); code == lockNotAvailable || code == deadlockDetected {
		return errBusy
	}
	return err
}

// These are PostgreSQL's error codes (documentation, appendix "Error Codes").
const (
	lockNotAvailable = "55P03"
	deadlockDetected = "40P01"
	queryCanceled    = "57014"
	partialRestore   = "55000" // object_not_in_prerequisite_state, from script.sql
)

const (
	beginAttemptSQL = `SELECT current_setting('server_version_num')::int, current_setting('statement_timeout'), set_config('lock_timeout', $1, true)`

	migrateLockSQL = `SELECT pg_advisory_xact_lock(hashtextextended('postrider migrate ' || $1::text, 0))`

	// becomeOwnerSQL changes to the role that owns the tables. So new tables belong to the same
	// role, and get the same default privileges. From PostgreSQL 16 on, only a member with the
	// option SET may change to a role.
	becomeOwnerSQL = `SELECT set_config('role', owner, true) FROM (SELECT pg_get_userbyid(relowner)::text AS owner FROM pg_class WHERE oid = to_regclass($1)) AS o
		WHERE owner <> current_user AND pg_has_role(owner, CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 'SET' ELSE 'MEMBER' END)`

	createSchemaSQL = `CREATE SCHEMA IF NOT EXISTS {s}`

	statementTimeoutSQL = `SELECT set_config('statement_timeout', $1, true)`
)

// beginAttempt checks the server, waits for other migrations, and reads the status. limit is the
// session's statement_timeout.
func (h history) beginAttempt(ctx context.Context, tx pgx.Tx, schema Schema) (status Status, limit string, err error) {
	if _, err := tx.Exec(ctx, ownNamesSQL, pgx.QueryExecModeSimpleProtocol); err != nil {
		return status, "", err
	}
	var server int
	var lock string
	if err := tx.QueryRow(ctx, beginAttemptSQL, milliseconds(lockWait)).Scan(&server, &limit, &lock); err != nil {
		return status, "", err
	}
	if server < minServer {
		return status, "", fmt.Errorf("the server is PostgreSQL %d, but Postrider needs 14 or later", server/10000)
	}
	if _, err := tx.Exec(ctx, migrateLockSQL, schema.Name()); err != nil {
		return status, "", err
	}
	status, err = h.status(ctx, tx, schema)
	return status, limit, err
}

// attempt runs all steps in one transaction.
func (h history) attempt(ctx context.Context, tx pgx.Tx, opts Options) (applied []string, err error) {
	status, limit, err := h.beginAttempt(ctx, tx, opts.Schema)
	applied = status.Pending
	if errors.Is(err, errNoVersion) {
		applied = []string{"completion of the schema-only dump"}
	} else if err != nil {
		return nil, err
	}
	opts.From = status.Version
	if opts.Shards, err = opts.presentShards(ctx, tx, status.Shards); err != nil || status.Version > len(h) {
		return nil, err
	}
	if len(applied) > 0 {
		if err := h.apply(ctx, tx, opts, limit); err != nil || status.Shards == 0 {
			return applied, err
		}
	}
	repairs, err := h.repairFunctions(ctx, tx, opts)
	return append(applied, repairs...), err
}

// apply runs the migrations after opts.From.
func (h history) apply(ctx context.Context, tx pgx.Tx, opts Options, limit string) error {
	script, err := h.script(opts, false)
	if err != nil {
		return err
	}
	if opts.From > 0 {
		if err := h.lockAsOwner(ctx, tx, opts, limit); err != nil {
			return err
		}
	}
	if _, err = tx.Exec(ctx, script); SQLState(err) == partialRestore {
		return fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	return err
}

// lockAsOwner locks the tables that the migrations alter. The caller may not inherit the privileges
// of their owner.
func (h history) lockAsOwner(ctx context.Context, tx pgx.Tx, opts Options, limit string) error {
	var caller string
	if err := tx.QueryRow(ctx, `SELECT current_setting('role')`).Scan(&caller); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, becomeOwnerSQL, opts.Schema.Table("meta")); err != nil {
		return err
	}
	if err := pgtx.FitLeases(ctx, tx, opts.Schema.Table("cursor")); err != nil {
		return err
	}
	if err := lockTables(ctx, tx, h[opts.From:], opts.Schema, opts.Shards, limit); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, `SELECT set_config('role', $1, true)`, caller)
	return err
}

func (m migration) run(ctx context.Context, tx pgx.Tx, schema Schema, shards int) error {
	sql, err := m.sql(schema, shards)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol); err != nil {
		return fmt.Errorf("migration %s: %w", m.name, err)
	}
	return nil
}

// presentShards is like shards, but accepts a number that the store had before a reshard.
func (o Options) presentShards(ctx context.Context, tx pgx.Tx, has int) (int, error) {
	shards, mismatch := o.shards(has)
	if mismatch == nil {
		return shards, nil
	}
	counts, err := shardCounts(ctx, tx, o.Schema.Name())
	if !slices.Contains(counts, o.Shards) {
		return 0, cmp.Or(err, mismatch)
	}
	cmp.Or(o.Logger, slog.Default()).WarnContext(ctx, "the option for shards has no effect, because the outbox was resharded",
		"option", o.Shards, "shards", has, "fix", fmt.Sprintf("set it to %d, or remove it", has))
	return has, nil
}

// shards returns the number of shards. has is the number that the store has already, or 0.
func (o Options) shards(has int) (int, error) {
	switch {
	case has != 0 && o.Shards != 0 && o.Shards != has:
		return 0, fmt.Errorf("shards: the outbox has %d, which cannot be changed to %d by a migration: omit the option, or run 'postrider reshard'", has, o.Shards)
	case has != 0:
		return has, nil
	case o.Shards == 0:
		return DefaultShards, nil
	}
	return o.Shards, nil
}

// lockTables takes all locks in one statement. So a statement_timeout of lockWait limits the wait
// for all of them together. A lock_timeout would start again for each table. Tables that the
// steps create do not exist yet and need no lock.
func lockTables(ctx context.Context, tx pgx.Tx, steps history, schema Schema, shards int, limit string) error {
	var tables []string
	for _, m := range steps {
		tables = append(tables, m.tables(schema, shards)...)
	}
	rows, err := tx.Query(ctx, `SELECT name FROM unnest($1::text[]) AS name WHERE to_regclass(name) IS NOT NULL`, tables)
	if err != nil {
		return err
	}
	if tables, err = pgx.CollectRows(rows, pgx.RowTo[string]); err != nil || len(tables) == 0 {
		return err
	}
	if _, err := tx.Exec(ctx, statementTimeoutSQL, milliseconds(lockWait)); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, `LOCK TABLE `+strings.Join(tables, ", ")+` IN ACCESS EXCLUSIVE MODE`); err != nil {
		if SQLState(err) == queryCanceled && ctx.Err() == nil {
			return errBusy
		}
		return err
	}
	_, err = tx.Exec(ctx, statementTimeoutSQL, limit)
	return err
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%dms", d.Milliseconds()) }

// ensureSchema creates the schema. It does not touch an existing schema,
// because a role may own one without the right to create others.
func ensureSchema(ctx context.Context, tx pgx.Tx, schema Schema) error {
	var exists bool
	if err := tx.QueryRow(ctx, `SELECT to_regnamespace($1) IS NOT NULL`, schema.Quoted()).Scan(&exists); err != nil || exists {
		return err
	}
	_, err := tx.Exec(ctx, schema.SQL(createSchemaSQL))
	return err
}
