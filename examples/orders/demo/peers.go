package demo

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/examples/orders/database"
	"github.com/postrider/postrider/examples/orders/natsserver"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/text/cmdline"
)

// peers are the servers that the shop needs: an emulated AWS, with a proxy that
// can fail before its queues, and a database.
type peers struct {
	folder *folder
	aws    *awsemulator.Server
	// proxy is what relay and services take for SQS and SNS. What the demo
	// itself wants to know of queues it asks the emulator.
	proxy  *awsproxy.Server
	queues *sqs.Client
	dynamo *dynamodb.Client
	server *pgserver.Server   // nil unless it is the demo's own
	nats   *natsserver.Server // nil unless it is the broker
	db     *database.Database
	url    string // of the database
	where  string // the database, for people
	kind   string // its kind, for people
	flag   string // names it to a command of postrider; empty if the user has given the URL
}

func startPeers(ctx context.Context, o Options, f *folder) (*peers, error) {
	p := &peers{folder: f}
	if err := p.start(ctx, o); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

func (p *peers) start(ctx context.Context, o Options) (err error) {
	p.kind, p.url = "PostgreSQL", o.Postgres
	switch {
	case o.MySQL != "":
		p.kind, p.url = "MySQL", o.MySQL
	case o.Postgres == "":
		p.kind, p.url = "SQLite", "sqlite:"+p.folder.sqlite("orders")
	case o.Postgres == "auto":
		if p.server, err = pgserver.Start(ctx, pgserver.Options{Dir: p.folder.postgres()}); err != nil {
			return err
		}
		p.url = p.server.URL("postgres")
	}
	where, err := config.ParseDatabase(p.url)
	if err != nil {
		return err
	}
	p.where = where.String()
	if err := p.nameForCommands(); err != nil {
		return err
	}
	if p.db, err = database.Open(ctx, where, ""); err != nil {
		return err
	}
	p.aws = awsemulator.Start()
	if p.proxy, err = awsproxy.Start(p.aws.Endpoint, 1); err != nil {
		return err
	}
	if o.Broker == OwnNATS {
		if p.nats, err = natsserver.Start(p.folder.nats()); err != nil {
			return err
		}
	}
	p.queues = sqs.NewFromConfig(p.aws.Config())
	p.dynamo = dynamodb.NewFromConfig(p.aws.Config())
	return nil
}

// nameForCommands sets flag, if the database is the demo's own.
func (p *peers) nameForCommands() error {
	if p.kind == "SQLite" {
		p.flag = "--db " + cmdline.Quote(p.url)
	}
	if p.server == nil {
		return nil
	}
	p.where, p.flag = "PostgreSQL of the demo's own", "--db-file "+cmdline.Quote(p.folder.databaseURL())
	if err := os.WriteFile(p.folder.databaseURL(), []byte(p.url+"\n"), 0o600); err != nil {
		return fmt.Errorf("write the database's URL: %w", err)
	}
	return nil
}

// consumers is a client of SQS as the services have it.
func (p *peers) consumers() *sqs.Client { return sqs.NewFromConfig(awsemulator.Config(p.proxy.URL)) }

// close ends what was started, and first waits for kept data to be written.
func (p *peers) close() error {
	var errs []error
	if p.proxy != nil {
		p.proxy.Close()
	}
	if p.nats != nil {
		p.nats.Down()
	}
	if p.aws != nil {
		if !p.folder.temporary {
			errs = append(errs, p.flush(context.Background()))
		}
		p.aws.Close()
	}
	if p.db != nil {
		errs = append(errs, p.db.Close())
	}
	if p.server != nil {
		errs = append(errs, p.server.Close())
	}
	return errors.Join(errs...)
}
