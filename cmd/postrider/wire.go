package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/cloudevents"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/clean"
	"github.com/postrider/postrider/internal/detour"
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

	inboxOnly bool // create only the inbox's table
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
	sqs *sqs.Client
	sns *sns.Client
	sts *sts.Client

	printer *printer // may be nil if nothing is published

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
	case "https", "http":
		publisher, end, err := webhookbroker.OpenPublisher(r.To.URL())
		return broker(p, publisher, end, err)
	case "stdout":
		return p.printer, nil
	}
	if err := p.connect(ctx); err != nil {
		return nil, err
	}
	switch r.To.Scheme {
	case "sqs":
		return sqsbroker.NewPublisher(sqsbroker.PublisherConfig{
			Client: p.sqs, Queue: r.To.Name, Encoding: sqsbroker.Encoding(r.Encoding),
		})
	case "sns":
		return snsbroker.NewPublisher(snsbroker.PublisherConfig{
			Client: p.sns, STS: p.sts, Topic: r.To.Name, Encoding: snsbroker.Encoding(r.Encoding),
		})
	default:
		return nil, fmt.Errorf("no publisher for %s://", r.To.Scheme)
	}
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

// queueKeeps returns how long the route's SQS queue keeps messages, and how long its dead-letter
// queue does. deadLetters is 0 if there is none. Call open first.
func (p *publishers) queueKeeps(ctx context.Context, r *config.Route) (messages, deadLetters time.Duration, err error) {
	if messages, err = sqsbroker.QueueRetention(ctx, p.sqs, r.To.Name); err == nil {
		deadLetters, err = sqsbroker.DeadLetterRetention(ctx, p.sqs, r.To.Name)
	}
	return messages, deadLetters, err
}

// connect creates the clients for AWS with the settings from the SDK's environment and
// files. It sends nothing.
func (p *publishers) connect(ctx context.Context) error {
	if p.sqs != nil {
		return nil
	}
	c, err := awsconfig.LoadDefaultConfig(ctx)
	if err != nil {
		return fmt.Errorf("AWS settings: %w", err)
	}
	c.Region = clean.Trim(c.Region)
	if c.Credentials != nil {
		c.Credentials = cleanKeys{c.Credentials}
	}
	if c.Region == "" {
		return errors.New("AWS settings: the region is missing: set AWS_REGION, or region in ~/.aws/config")
	}
	if detour.Dial != nil {
		client, ok := c.HTTPClient.(*awshttp.BuildableClient) // it is set if there is a CA bundle
		if !ok {
			client = awshttp.NewBuildableClient()
		}
		// The SDK replaces the dialer of a client that is not frozen.
		c.HTTPClient = client.WithTransportOptions(func(t *http.Transport) { t.DialContext = detour.Dial }).Freeze()
	}
	p.sqs, p.sns, p.sts = sqs.NewFromConfig(c), sns.NewFromConfig(c), sts.NewFromConfig(c)
	return nil
}

// cleanKeys removes invisible characters around keys. Files with secrets often end with a
// line break.
type cleanKeys struct{ aws.CredentialsProvider }

func (k cleanKeys) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := k.CredentialsProvider.Retrieve(ctx)
	c.AccessKeyID, c.SecretAccessKey, c.SessionToken = clean.Trim(c.AccessKeyID), clean.Trim(c.SecretAccessKey), clean.Trim(c.SessionToken)
	return c, err
}

// awsEndpoints returns the addresses that receive the requests instead of AWS. It is empty
// if there are none.
func awsEndpoints(c *config.Config) string {
	var all []string
	for i := range c.Routes {
		if scheme := c.Routes[i].To.Scheme; scheme != "sqs" && scheme != "sns" {
			continue
		}
		for _, name := range []string{"AWS_ENDPOINT_URL_" + strings.ToUpper(c.Routes[i].To.Scheme), "AWS_ENDPOINT_URL"} {
			if url := os.Getenv(name); url != "" {
				if !slices.Contains(all, url) {
					all = append(all, url)
				}
				break
			}
		}
	}
	return strings.Join(all, ",")
}

// checkRoute creates a route's publisher and closes it again. So its errors are reported
// together with all other problems in the settings.
func checkRoute(ctx context.Context) func(*config.Route) error {
	var known publishers
	return func(r *config.Route) error {
		_, err := known.open(ctx, r)
		err = errors.Join(err, known.close())
		known.opened = nil
		return err
	}
}

// routes creates the relay's routes. end closes their publishers. If something is wrong,
// the error contains the problems of all routes.
func routes(ctx context.Context, c *config.Config, out *printer) (made []relay.Route, end func() error, err error) {
	var (
		wrong []error
		known = publishers{printer: out}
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
	return made, known.close, nil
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
