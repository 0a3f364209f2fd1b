// Package mysql is the database.Database for MySQL and MariaDB.
package mysql

import (
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/tail"
	"github.com/postrider/postrider/store/mysqlstore"
)

// server is a database on a server.
type server struct {
	config      *config.Config
	settings    *mysql.Config
	pool        *sql.DB // for all that must work without the relay's tables
	recordsPool *sql.DB // for the inbox records of handlers without a transaction

	mu    sync.Mutex
	store *mysqlstore.Store // nil until it is needed
}

// operator is what the result of mysqlstore.Store.Admin can do.
type operator interface {
	doctor.MySQLStore
	database.AdminStore
	sqltx.Querier
	// Origin returns a value that changes after a failover or a restart of the server.
	Origin(ctx context.Context) (int64, error)
}

// Open connects to the database. It refuses a server that is not supported.
func Open(ctx context.Context, c *config.Config, _ database.Opening) (database.Database, error) {
	settings, err := settingsOf(c.Database)
	if err != nil {
		return nil, err
	}
	pool, err := openPool(poolSettings(settings))
	if err != nil {
		return nil, err
	}
	if err = pool.PingContext(ctx); err == nil {
		err = mysqlstore.CheckServer(ctx, pool)
	}
	switch {
	case errors.Is(err, mysqlstore.ErrUnsupported):
		return nil, errors.Join(advice.Usage(err, "docs/operate/mysql.md lists the servers that work"), pool.Close())
	case err != nil:
		return nil, errors.Join(CannotConnect(c, err), pool.Close())
	}
	recordsPool, err := openPool(recordsSettings(settings))
	if err != nil {
		return nil, errors.Join(err, pool.Close())
	}
	return &server{config: c, settings: settings, pool: pool, recordsPool: recordsPool}, nil
}

// open returns the store, which relays and operators share.
func (s *server) open(ctx context.Context) (*mysqlstore.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		store, err := mysqlstore.Open(ctx, s.settings)
		if err != nil {
			return nil, err
		}
		store.SetMaxConnections(s.config.Limits.Connections)
		s.store = store
	}
	return s.store, nil
}

func (s *server) operator(ctx context.Context) (operator, error) {
	store, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	return store.Admin().(operator), nil
}

// Admin also works on a replica. An action fails there.
func (s *server) Admin(ctx context.Context, _ bool) (database.AdminStore, error) {
	return s.operator(ctx)
}

// Store returns an error if the server is read-only. A relay that is already running waits for the
// primary instead.
func (s *server) Store(ctx context.Context, _ *slog.Logger) (storage.Store, error) {
	if err := s.Primary(ctx); err != nil {
		return nil, err
	}
	store, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	return store, nil
}

// Primary asks for the settings, because read_only does not stop an administrator's writes.
func (s *server) Primary(ctx context.Context) error {
	variables, err := doctor.ReadMySQLVariables(ctx, s.pool)
	if err != nil {
		return CannotConnect(s.config, err)
	}
	if variables.ReadOnly() {
		return &advice.Failure{Code: advice.ExitConnect, Err: fmt.Errorf("%s: %w", s.config.Database, mysqlstore.ErrReadOnly)}
	}
	return nil
}

// Read implements tail.Source.
func (s *server) Read(ctx context.Context, read func(tail.Reader) error) error {
	store, err := s.operator(ctx)
	if err != nil {
		return err
	}
	origin, err := store.Origin(ctx)
	if err != nil {
		return err
	}
	return read(tail.Serial{DB: store, Store: store, Origin: origin})
}

func (s *server) Source() (source, why string) {
	if s.config.Source == config.SourcePoll {
		return config.SourcePoll, "set"
	}
	return config.SourcePoll, "auto: streaming works only with PostgreSQL"
}

// Report warns of the server's settings that put messages at risk.
func (s *server) Report(ctx context.Context, logger *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	variables, err := doctor.ReadMySQLVariables(ctx, s.pool)
	if err != nil {
		logger.Warn("cannot read the server's configuration, so its durability was not checked", "error", err,
			"fix", "run "+s.config.Command("doctor"))
	} else if unsafe := variables.Undurable(); unsafe != nil {
		logger.Warn("a crash of the server may lose commits whose messages were already sent", "variables", unsafe,
			"fix", "set these variables to 1")
	}
}

func (s *server) Collectors(logger *slog.Logger) []prometheus.Collector {
	return []prometheus.Collector{database.StoreCollector(s.store.Admin().Status, logger)}
}

func (s *server) Examine(_ context.Context, patient *doctor.Patient) error {
	patient.MySQL = &doctor.MySQL{DB: s.pool, Store: func(ctx context.Context) (doctor.MySQLStore, error) { return s.operator(ctx) }}
	return nil
}

func (s *server) Ping(ctx context.Context) error { return s.pool.PingContext(ctx) }

// The store starts its own work, and reports changed tables in its status.

func (*server) Start(context.Context) (stop func(), err error)       { return func() {}, nil }
func (*server) Inspect(context.Context, int) ([]admin.Damage, error) { return nil, nil }

func (s *server) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store != nil {
		return errors.Join(s.store.Close(), s.pool.Close(), s.recordsPool.Close())
	}
	return errors.Join(s.pool.Close(), s.recordsPool.Close())
}

func (s *server) Enqueue(ctx context.Context, pages database.Pages) error {
	if err := s.Primary(ctx); err != nil {
		return err
	}
	err := database.EnqueueSQL(ctx, s.pool, mysqlstore.SQL{}, pages)
	if codeOf(err) == codeNoTable {
		return s.Explain(ctx, err)
	}
	return err
}

const handledSQL = "SELECT id, timestampdiff(MICROSECOND, '1970-01-01', handled_at) FROM postrider_inbox FORCE INDEX (PRIMARY)"

// Handled writes its values in hexadecimal. That takes one round trip, and no character set applies.
func (s *server) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	list := make([]string, len(ids))
	for i := range ids {
		list[i] = hex.EncodeToString(ids[i][:])
	}
	handled, err := database.HandledSQL(ctx, s.pool,
		handledSQL+" WHERE consumer = x'"+hex.EncodeToString([]byte(consumer))+"' AND id IN (x'"+strings.Join(list, "',x'")+"')")
	if err != nil {
		return nil, advice.Reword(err, unlikeSecrets.Replace(err.Error()))
	}
	return handled, nil
}

func (s *server) HasConsumer(ctx context.Context, consumer string) (bool, error) {
	handled, err := database.HandledSQL(ctx, s.pool, handledSQL+" WHERE consumer = x'"+hex.EncodeToString([]byte(consumer))+"' LIMIT 1")
	if err != nil {
		return false, advice.Reword(err, unlikeSecrets.Replace(err.Error()))
	}
	return len(handled) > 0, nil
}

// Inbox implements database.Database.
func (s *server) Inbox() inbox.Forgetter { return mysqlstore.Inbox{DB: s.pool} }

// ExpireLeases implements database.Database.
func (s *server) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.pool.ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = least(expires, timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', utc_timestamp(6))) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
