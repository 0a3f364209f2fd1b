package pgdb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/prove"
	"github.com/postrider/postrider/store/pgstore"
)

func (p *DB) Status(ctx context.Context) (database.Status, error) {
	s, err := postgres.ReadStatus(ctx, p.db(), p.Schema)
	return database.Status{Shards: s.Shards, Version: s.Version, Known: s.Known, CompatibleFrom: s.CompatibleFrom, Missing: s.Pending}, p.session.explain(err)
}

func (p *DB) Relays(ctx context.Context) ([]admin.RelayStatus, error) {
	relays, err := postgres.Members(ctx, p.db(), p.Schema)
	return relays, p.session.explain(err)
}

// Migrate uses the direct connection if the settings name one.
func (p *DB) Migrate(ctx context.Context, o database.Migrating) ([]string, error) {
	p.warnOfNamesake(ctx, o.Logger)
	pool := p.Pool
	if p.config.DirectDatabase.Kind != "" {
		direct, err := p.direct(ctx)
		if err != nil {
			return nil, err
		}
		defer direct.Close()
		pool = direct.Pool
	}
	opts := pgstore.Options{Schema: p.Schema, Shards: o.Shards, Timeout: o.Timeout, RestoreFunctions: o.RestoreFunctions, Logger: o.Logger, Waiting: func(w postgres.Wait) {
		o.Logger.Warn("waiting for locks on the tables", "held_by", w.HeldBy(), "next_attempt_in", w.Pause.Round(time.Millisecond), "timeout_in", w.Left.Round(time.Millisecond),
			"fix", "if this persists, let the transactions in held_by finish")
	}}
	if o.InboxOnly {
		applied, err := database.AppliedInbox(pgstore.MigrateInbox(ctx, pool, opts))
		return applied, p.session.explain(err)
	}
	edited, _ := p.editedFunctions(ctx, o.Logger)
	applied, err := pgstore.Migrate(ctx, pool, opts)
	if err == nil && !o.RestoreFunctions {
		p.warnOfEdits(ctx, o.Logger, edited)
	}
	if err == nil && o.LargePayloads {
		err = postgres.AllowLargePayloads(ctx, pool, p.Schema)
	}
	return applied, p.session.explain(err)
}

// warnOfNamesake warns if a role has the same name as the schema. New tables of that role
// would be created among the outbox tables.
func (p *DB) warnOfNamesake(ctx context.Context, logger *slog.Logger) {
	is, err := postgres.NewDoctor(p.Pool, p.Schema).Namesake(ctx)
	switch {
	case err != nil:
		logger.Warn("cannot check whether a role has the same name as the schema", "error", err,
			"fix", "run "+p.config.Command("doctor"))
	case is:
		logger.Warn("a role has the same name as the schema, so its new tables land in the outbox's schema", "role", p.Schema.Name(), "fix", phrase.SQL(p.Schema.PartNamesake()).Command)
	}
}

// direct connects to the same database through direct_database.
func (p *DB) direct(ctx context.Context) (*DB, error) {
	c := *p.config
	c.Database, c.DirectDatabase = c.DirectDatabase, config.Database{}
	direct, err := connectPostgres(ctx, &c, database.Opening{})
	if err != nil {
		return nil, err
	}
	same, err := sameDatabase(ctx, p.Pool, direct.Pool)
	switch {
	case err != nil:
		err = fmt.Errorf("check that direct_database and database are the same: %w", p.session.explain(err))
	case !same:
		err = advice.Usage(fmt.Errorf("direct_database %s is another database than --db", c.Database), "give the URL of the same database without the pooler")
	case direct.session.pooled:
		err = advice.Usage(fmt.Errorf("direct_database %s also goes through a pooler", c.Database), "give the URL of the server itself, or leave direct_database out")
	}
	if err != nil {
		return nil, errors.Join(err, direct.Close())
	}
	return direct, nil
}

// sameDatabase reports whether two pools use the same database. It takes an advisory lock
// through one pool and checks through the other whether it is taken. Such a lock belongs to
// one database of one server, and needs no rights. Names and IDs would not do: a copy of a
// server has the same ones.
func sameDatabase(ctx context.Context, a, b *pgxpool.Pool) (same bool, err error) {
	if err := b.Ping(ctx); err != nil { // the transaction may not be idle for as long as a connect takes
		return false, err
	}
	key := rand.Int64()
	err = pgtx.Run(ctx, a, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT pg_catalog.pg_advisory_xact_lock($1::pg_catalog.int8)`, key); err != nil {
			return err
		}
		var free bool
		err := b.QueryRow(ctx, `SELECT pg_catalog.pg_try_advisory_xact_lock($1::pg_catalog.int8)`, key).Scan(&free)
		same = !free
		return err
	})
	return same, err
}

// editedFunctions returns the functions that somebody has changed, apart from those that a migration
// tool has damaged.
func (p *DB) editedFunctions(ctx context.Context, logger *slog.Logger) (names []string, known bool) {
	status, err := postgres.ReadStatus(ctx, p.Pool, p.Schema)
	if err != nil || status.Shards == 0 {
		return nil, false // the migration creates the tables, or reports what is wrong with them
	}
	d := postgres.NewDoctor(p.Pool, p.Schema)
	changed, err := d.ChangedFunctions(ctx, status)
	var damaged []string
	if err == nil && len(changed) > 0 {
		damaged, err = d.DamagedFunctions(ctx, status)
	}
	if err != nil {
		logger.Warn("cannot check whether functions were edited; the migration is not affected", "error", err,
			"fix", "run "+p.config.Command("doctor"))
		return nil, false
	}
	return slices.DeleteFunc(changed, func(name string) bool { return slices.Contains(damaged, name) }), true
}

// warnOfEdits says what a migration has done with edited functions. before is the result of
// editedFunctions before it.
func (p *DB) warnOfEdits(ctx context.Context, logger *slog.Logger, before []string) {
	kept, known := p.editedFunctions(ctx, logger)
	if !known {
		return
	}
	replaced := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(kept, name) })
	if len(replaced) > 0 {
		logger.Warn("a migration has replaced edited functions", "functions", strings.Join(replaced, ", "),
			"fix", "if you still need the edits, make them again")
	}
	if len(kept) > 0 {
		logger.Warn("edited functions stay as they are", "functions", strings.Join(kept, ", "),
			"fix", "if the edits are not intended: "+p.config.Command("migrate up --restore-functions"))
	}
}

// Scratch creates the outbox of a run of postrider prove in a new schema.
func Scratch(ctx context.Context, c *config.Config, run *prove.Config) error {
	p, err := connectPostgres(ctx, c, database.Opening{}) // each of its hosts has a time limit of its own
	if err != nil {
		return err
	}
	if p.session.pooled && c.Source == config.SourceWAL {
		p.Pool.Close()
		return advice.Usage(errors.New("--source is wal, but the database is behind a pooler"), "give the URL of the server itself")
	}
	if p.session.pooled {
		run.Source = config.SourcePoll
	}
	ctx, cancel := context.WithTimeout(ctx, prove.ServerTimeout)
	defer cancel()
	if run.Database, err = prove.CreateSchema(ctx, p.Pool, c.Database.URL.Reveal(), run.Name, run.Source != config.SourcePoll); err != nil {
		p.Pool.Close()
		return prove.CannotCreate(err, "use the primary, and a role that may create schemas: GRANT CREATE ON DATABASE … TO …")
	}
	drop := run.Database.Delete
	run.Database.Delete = func(ctx context.Context) error { return errors.Join(drop(ctx), p.Close()) }
	return nil
}
