package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/cloudevents"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// database is a database as the commands see it. The functions that open one check that it
// answers.
type database interface {
	// Migrate creates or updates the tables and returns the names of the applied
	// migrations.
	Migrate(ctx context.Context, o migrating) (applied []string, err error)
	// Status returns the state of the tables, even if tables are missing. If this version
	// can no longer use the tables, it returns the state and an error.
	Status(ctx context.Context) (status, error)
	// Relays returns the running relays, even if migrations are missing.
	Relays(ctx context.Context) ([]admin.RelayStatus, error)
	// Store returns the store for the relay. logger is for work in the background.
	Store(ctx context.Context, logger *slog.Logger) (relay.Store, error)
	// Admin returns the store for operators. write means that the command changes
	// something.
	Admin(ctx context.Context, write bool) (admin.Store, error)
	// Ping checks whether the database answers.
	Ping(ctx context.Context) error
	Close() error
}

// status is the state of the tables.
type status struct {
	Shards         int      // 0: not known
	Version        int      // version of the tables; 0: there are none
	Known          int      // newest version that this program knows
	CompatibleFrom int      // oldest version that a program must know to use the tables
	Missing        []string // names of missing migrations
}

// migrating contains the options of a migration.
type migrating struct {
	shards  int           // 0: the present number, or the default
	timeout time.Duration // how long to try to get the locks
	waiting func(pgstore.Wait)

	inboxOnly     bool // create only the inbox's table
	largePayloads bool // also let the tables take large payloads
}

// appliedInbox turns the results of a store's MigrateInbox into those of database.Migrate.
func appliedInbox(created bool, err error) ([]string, error) {
	if !created {
		return nil, err
	}
	return []string{"inbox"}, err
}

// opening says what the database is opened for.
type opening struct {
	create   bool // a missing database file may be created
	watchful bool // no statement takes long, so a connection that does not answer counts as dead
}

// openDatabase connects to the database. If it does not answer, the error has the exit code
// exitConnect.
func openDatabase(ctx context.Context, c *config.Config, o opening) (database, error) {
	switch c.Database.Kind {
	case config.Postgres:
		return openPostgres(ctx, c, o.watchful)
	case config.SQLite:
		return openSQLite(ctx, c, o.create)
	default:
		return nil, fmt.Errorf("unknown kind of database %q", c.Database.Kind)
	}
}

// migrationScript returns the SQL that creates or updates the tables.
func migrationScript(c *config.Config, opts pgstore.Options) (string, error) {
	switch {
	case c.Database.Kind != config.SQLite:
		return pgstore.Script(opts)
	case opts.NoTransaction:
		return sqlitestore.ScriptFrom(opts.From, opts.Shards)
	default:
		return sqliteScript(opts.From, opts.Shards)
	}
}

// publishers creates the routes' publishers. They share the clients for AWS.
type publishers struct {
	awsClients
	stores []*largepayload.Store // of the opened routes

	printer *printer     // may be nil if nothing is published
	logger  *slog.Logger // may be nil if nothing is published

	opened []func() error // functions that close the opened clients
}

// close closes all opened clients.
func (p *publishers) close() error {
	var errs []error
	for _, end := range p.opened {
		errs = append(errs, end())
	}
	return errors.Join(errs...)
}

// broker registers an opened publisher for closing. It returns err if opening has failed.
func broker[P outbox.Publisher](p *publishers, publisher P, end func() error, err error) (outbox.Publisher, error) {
	if err != nil {
		return nil, err
	}
	p.opened = append(p.opened, end)
	return publisher, nil
}

// open creates a route's publisher, with its format.
func (p *publishers) open(ctx context.Context, r *config.Route) (outbox.Publisher, error) {
	publisher, err := p.openBroker(ctx, r)
	if err == nil && r.LargePayloads.To != "" {
		publisher, err = p.withLargePayloads(ctx, publisher, r.LargePayloads)
	}
	if err != nil || r.Format == "" {
		return publisher, err
	}
	return cloudevents.Publisher(publisher, cloudevents.Config{Source: r.SourceURI, Mode: cloudevents.Mode(r.ContentMode)})
}

func (p *publishers) openBroker(ctx context.Context, r *config.Route) (outbox.Publisher, error) {
	switch r.To.Scheme {
	case "kafka":
		publisher, end, err := kafkabroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "nats", "tls":
		publisher, end, err := natsbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "amqp", "amqps":
		publisher, end, err := rabbitbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "redis", "rediss":
		publisher, end, err := redisbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "pubsub":
		publisher, end, err := pubsubbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "https", "http":
		publisher, end, err := webhookbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "stdout":
		return p.printer, nil
	}
	return p.openOnAWS(ctx, r)
}

// deadLetters opens a broker's dead letters, and returns a function that closes them.
func (p *publishers) deadLetters(ctx context.Context, d config.Destination) (inbox.DeadLetters, func() error, error) {
	switch d.Scheme {
	case "amqp", "amqps":
		letters, err := rabbitbroker.OpenDeadLetters(d.URL())
		return letters, func() error { return nil }, err
	case "redis", "rediss":
		letters, end, err := redisbroker.OpenDeadLetters(d.URL())
		return letters, end, err
	case "sqs":
		if err := p.connect(ctx); err != nil {
			return nil, nil, err
		}
		letters, err := sqsbroker.NewDeadLetters(sqsbroker.DeadLettersConfig{Client: p.sqs, Queue: d.Name})
		return letters, func() error { return nil }, err
	default:
		return nil, nil, fmt.Errorf("this command cannot move dead letters of %s", d.Scheme)
	}
}

// checkRoute creates a route's publisher and closes it again. So its errors are reported
// together with all other problems in the settings.
func checkRoute(ctx context.Context) func(*config.Route) error {
	var known publishers
	return func(r *config.Route) error {
		_, err := known.open(ctx, r)
		err = errors.Join(err, known.close())
		known.opened, known.stores = nil, nil
		return err
	}
}

// routes creates the relay's routes, and begins to delete their old payloads in S3. end stops that,
// and closes their publishers. If something is wrong, the error contains the problems of all routes.
func routes(ctx context.Context, c *config.Config, out *printer, logger *slog.Logger) (made []relay.Route, end func() error, err error) {
	var (
		wrong []error
		known = publishers{printer: out, logger: logger}
	)
	for i := range c.Routes {
		r := &c.Routes[i]
		publisher, err := known.open(ctx, r)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s: route %s: %w", r.At, r.Name, err))
			continue
		}
		made = append(made, relay.Route{
			Name: r.Name, Topics: r.Topics, Publisher: publisher,
			To: r.To.String(), Continue: r.Continue, Receipts: r.Receipts,
			Start: relay.Start(r.Start), Order: relay.Order(r.Order), OnFailure: relay.OnFailure(r.OnFailure),
			Retry: retry(r.Retry), InboxRetention: r.InboxRetention, Rate: r.Rate, Concurrency: r.Concurrency, PublishTimeout: r.PublishTimeout,
		})
	}
	if err := errors.Join(wrong...); err != nil {
		return nil, nil, usage(errors.Join(err, known.close()), "")
	}
	ctx, stop := context.WithCancel(ctx)
	var cleaning sync.WaitGroup
	for _, store := range known.stores {
		cleaning.Go(func() { store.Run(ctx) })
	}
	return made, func() error { stop(); cleaning.Wait(); return known.close() }, nil
}

// retry converts the retry settings. In the settings, a jitter of 0 means none. For the
// relay, 0 means the default, and a negative value means none.
func retry(r config.Retry) relay.RetryPolicy {
	p := relay.RetryPolicy{MaxAttempts: r.MaxAttempts, Initial: r.Initial, Factor: r.Factor, Max: r.Max, Jitter: r.Jitter}
	if p.Jitter == 0 {
		p.Jitter = -1
	}
	return p
}
