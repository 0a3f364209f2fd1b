// Package pgdb is the database.Database for PostgreSQL.
package pgdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/connect/pgurl"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/postgres/pginbox"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pglogin"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/fleet"
	"github.com/postrider/postrider/store/pgstore"
)

// connectTimeout is the maximum duration of a connect to one host if the URL has no connect_timeout. A
// running relay reconnects for ever, but at the start a wrong address should be reported
// soon. Tests make it shorter.
var connectTimeout = 10 * time.Second

// Detour is for PostgreSQL what netconn.Detour is for brokers.
var Detour netconn.Dialer

// DB is a pool of connections to a PostgreSQL database.
type DB struct {
	Pool    *pgxpool.Pool
	Schema  pgstore.Schema
	session session
	config  *config.Config
	frugal  *fleet.Pool // the pool in a fleet; otherwise nil
	stream  *wal.Stream // nil: messages come only by polling
}

// Open connects to the database.
func Open(ctx context.Context, c *config.Config, o database.Opening) (database.Database, error) {
	p, err := connectPostgres(ctx, c, o)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// db returns the pool for the statements of a running relay.
func (p *DB) db() pgstore.DB {
	if p.frugal != nil {
		return p.frugal
	}
	return p.Pool
}

func connectPostgres(ctx context.Context, c *config.Config, o database.Opening) (*DB, error) {
	settings, err := settingsOf(c.Database)
	if err != nil {
		return nil, err
	}
	settings.MaxConns = int32(c.Limits.Connections) // fits: the setting allows at most 1000
	settings.MinConns = min(settings.MinConns, settings.MaxConns)
	if o.Brief {
		settings.MinConns, settings.MinIdleConns, settings.MaxConnIdleTime, settings.HealthCheckPeriod = 0, 0, 3*time.Second, time.Second
	}
	if o.Latest != nil {
		settings.BeforeConnect = func(ctx context.Context, at *pgx.ConnConfig) error { return o.Latest().BeforeConnect(ctx, at) }
	}
	if o.Budget != nil {
		settings.MinConns, settings.MinIdleConns, settings.ConnConfig.Tracer = 0, 0, o.Budget.Tracer()
	}
	ofURL := settings.ConnConfig.ConnectTimeout
	settings.ConnConfig.ConnectTimeout = cmp.Or(ofURL, connectTimeout)
	session, err := adapt(ctx, settings, c)
	if err != nil {
		return nil, err
	}
	budget := o.Budget
	if session.pooled { // the pooler decides how many connections the server gets
		budget, settings.ConnConfig.Tracer = nil, nil
	}
	if o.Watchful {
		settings.ConnConfig.ConnectTimeout = ofURL // Watchful has a shorter default
		pgstore.Watchful(settings, 0)
		pgtx.CloseSpare(settings)
		if !session.pooled {
			settings.AfterConnect = pgtx.LimitSession
		}
	}
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), settings)
	if err != nil {
		return nil, advice.Usage(fmt.Errorf("database %s: %w", c.Database, err), "")
	}
	p := &DB{Pool: pool, Schema: pgstore.Schema(c.Schema), session: session, config: c}
	if o.Budget != nil {
		p.frugal = fleet.NewPool(pool, budget)
	}
	return p, nil
}

// settingsOf returns the settings for connections to the database.
func settingsOf(d config.Database) (*pgxpool.Config, error) {
	settings, err := pgxpool.ParseConfig(d.URL.Reveal())
	if err == nil {
		err = pgurl.Apply(&settings.ConnConfig.Config)
	}
	if err != nil { // config has already parsed the URL, so this should not happen
		return nil, advice.Usage(fmt.Errorf("database %s: the URL is not valid", d), "")
	}
	if err := pglogin.Configure(settings.ConnConfig); err != nil {
		return nil, advice.Usage(fmt.Errorf("database %s: %w", d, errors.Unwrap(err)), "")
	}
	settings.BeforeConnect = d.BeforeConnect
	if Detour != nil {
		settings.ConnConfig.DialFunc = Detour
	}
	if settings.ConnConfig.RuntimeParams["application_name"] == "" {
		settings.ConnConfig.RuntimeParams["application_name"] = "postrider"
	}
	return settings, nil
}

func (p *DB) Report(ctx context.Context, logger *slog.Logger) {
	p.report(logger)
	p.warnOfAdopted(ctx, logger)
}

func (p *DB) Inspect(ctx context.Context, shard int) ([]admin.Damage, error) {
	return postgres.Inspect(ctx, p.Pool, p.Schema, shard)
}

// report logs whether a pooler stands before the database, and what follows from it.
func (p *DB) report(logger *slog.Logger) {
	s := p.session
	if !s.pooled {
		return
	}
	mode := modes[s.mode]
	logger.Info("the database is behind a pooler", "query_exec_mode", mode, "set", s.risky || modeIsSet(p.config))
	if s.risky {
		logger.Warn("the pooler must support prepared statements, as PgBouncer 1.21 does with max_prepared_statements above 0",
			"query_exec_mode", mode, "fix", "if it does not, remove "+modeParameter+" from the database's URL")
	}
	if s.isolation != "read committed" {
		logger.Warn("at this isolation level, the relay's reads can make applications' transactions fail",
			"isolation", s.isolation,
			"fix", "as the relay's role, run ALTER ROLE CURRENT_USER SET default_transaction_isolation = 'read committed'")
	}
}

// Primary returns an error if the server is a standby. Some of the tables do not exist
// there, so even reading the list of running relays fails.
func (p *DB) Primary(ctx context.Context) error {
	var standby bool
	if err := p.db().QueryRow(ctx, `SELECT pg_catalog.pg_is_in_recovery()`).Scan(&standby); err != nil {
		err = p.session.explain(err)
		if _, explained := errors.AsType[*advice.Failure](err); explained {
			return err
		}
		return CannotConnect(p.config, err)
	}
	if standby {
		return &advice.Failure{
			Code: advice.ExitConnect, Err: fmt.Errorf("%s: %w", p.config.Database, postgres.ErrStandby),
			Next: "give the URL of the primary, or of all servers: postgres://user@first,second/name?target_session_attrs=read-write",
		}
	}
	return nil
}

// Store returns an error if the server is a standby. A relay that is already running waits
// for the primary instead.
func (p *DB) Store(ctx context.Context, logger *slog.Logger) (store storage.Store, err error) {
	if err := p.Primary(ctx); err != nil {
		return nil, err
	}
	if p.frugal != nil {
		return p.fleetStore()
	}
	reads := poll.Config{Pool: limitedPool{p.Pool}, Schema: p.Schema}
	if p.stream, err = p.openStream(ctx, logger); err != nil {
		return nil, err
	}
	if p.stream != nil {
		reads.Stream = p.stream
	}
	return poll.New(reads)
}

// limitedPool keeps the connection for notifications within limits.connections.
type limitedPool struct{ *pgxpool.Pool }

var _ postgres.LimitedPool = limitedPool{}

func (limitedPool) LimitsAllConnections() {}

// idlePoll is the pause between two polls of an idle database in a fleet.
const idlePoll = time.Second

// fleetStore returns a store that only polls, and has one connection while it is idle.
func (p *DB) fleetStore() (storage.Store, error) {
	store, err := poll.New(poll.Config{Pool: p.frugal, Schema: p.Schema, IdleInterval: idlePoll})
	if err != nil {
		return nil, err
	}
	p.frugal.SetIdle(store.Idle)
	return store, nil
}

func (p *DB) Admin(ctx context.Context, _ bool) (database.AdminStore, error) {
	if err := p.Primary(ctx); err != nil {
		return nil, err
	}
	return pgstore.NewAdmin(p.db(), p.Schema), nil
}

// Census counts the server's connections. pooled means that they are those of a pooler.
func (p *DB) Census(ctx context.Context) (_ fleet.Census, pooled bool, err error) {
	census, err := fleet.TakeCensus(ctx, p.Pool)
	return census, p.session.pooled, err
}

// Roster returns the roster of a fleet whose home this database is.
func (p *DB) Roster() fleet.Table { return fleet.Table{DB: p.Pool, Schema: p.Schema} }

func (p *DB) Ping(ctx context.Context) error { return pgtx.ExplainFull(p.Pool.Ping(ctx)) }

func (p *DB) Close() error {
	if p.frugal != nil {
		p.frugal.Close()
	}
	p.Pool.Close()
	return nil
}

func (p *DB) Examine(ctx context.Context, patient *doctor.Patient) error {
	if err := p.Pool.Ping(ctx); err != nil {
		return CannotConnect(p.config, err)
	}
	patient.Postgres = p.patient()
	return nil
}

// patient describes the connection for the doctor.
func (p *DB) patient() *doctor.Postgres {
	described := &doctor.Postgres{Pool: p.Pool, Pooled: p.session.pooled, KeepsStatements: p.session.risky, Isolation: p.session.isolation}
	if p.config.DirectDatabase.Kind != "" {
		described.Direct = func(ctx context.Context) (*pgxpool.Pool, error) {
			direct, err := p.direct(ctx)
			if err != nil {
				return nil, err
			}
			return direct.Pool, nil
		}
	}
	return described
}

// AdoptedByRoute implements database.Adopting.
func (p *DB) AdoptedByRoute(ctx context.Context) (map[string]string, error) {
	return postgres.AdoptedByRoute(ctx, p.db(), p.Schema)
}

// warnOfAdopted logs the faults of adopted and captured tables. It also warns if a route takes all
// topics, and so sends the rows of a table that was adopted for another route. routeguard refuses that
// unless the route sends already, or a file or the operator asks for it.
func (p *DB) warnOfAdopted(ctx context.Context, logger *slog.Logger) {
	tables, err := adopted.All(ctx, p.db(), p.Schema.Name())
	if err != nil && ctx.Err() == nil {
		logger.Warn("cannot check the routes of adopted tables; the relay starts anyway", "error", err,
			"fix", "run "+p.config.Command("doctor"))
	}
	broken, _ := captured.Broken(ctx, p.db(), p.Schema.Name()) // doctor reports an error
	for route, fault := range broken {
		logger.Error("changes of the captured table may have no message", "route", route, "problem", fault, "fix", "to see the repair, run "+p.config.Command("status"))
	}
	if len(tables) == 0 {
		return
	}
	names, _ := routenames.Read(ctx, postgres.Coverage(p.db(), p.Schema)) // the relay reports an error
	routes := p.config.Routes
	for _, t := range tables {
		if fault, _ := t.Check(ctx, p.db()); fault.Why != "" { // a single run ends before the relay's own check
			logger.Error("rows of the adopted table are not sent, or are sent incomplete", "route", t.Route, "problem", fault.String(), "fix", "to see the repair, run "+p.config.Command("status"))
		}
		takesRows := func(r config.Route) bool {
			isOwn := names.Stored(r.Name) == t.Route || names.Stored(r.Continue) == t.Route // the relay has yet to record a rename
			return !isOwn && slices.Contains(r.Topics, "**")
		}
		if i := slices.IndexFunc(routes, takesRows); i >= 0 {
			logger.Warn("route also sends the rows of a table that was adopted for another route", "route", routes[i].Name, "table", t.Source,
				"fix", "if that is not intended, use --route "+names.Current(t.Route)+", or give each route its own topics in a configuration file")
		}
	}
}

func (p *DB) Enqueue(ctx context.Context, pages database.Pages) error {
	writer := outbox.NewWriter(pgstore.Pgx{Schema: p.Schema}).WithLargePayloads()
	committing := false
	err := pgtx.Run(ctx, p.Pool, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
		if err := pages(func(page []outbox.Message) error { return writer.Enqueue(ctx, tx, page...) }); err != nil {
			return err
		}
		committing = true
		return nil
	})
	if refused := pgtx.Refused(err) || errors.Is(err, pgtx.ErrEnded); err != nil && committing && !refused {
		return fmt.Errorf("%w: %w", database.ErrInDoubt, err)
	}
	return p.session.explain(err)
}

// Handled implements database.Database.
func (p *DB) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	return pginbox.Handled(ctx, p.Pool, p.Schema.Table("inbox"), consumer, ids)
}

// HasConsumer implements database.Database. The order makes the planner use an index.
func (p *DB) HasConsumer(ctx context.Context, consumer string) (found bool, err error) {
	return pginbox.HasRecords(ctx, p.Pool, p.Schema.Table("inbox"), consumer)
}
