// Package pgrelay creates a relay for PostgreSQL that runs inside your own program.
//
// Most applications use [github.com/postrider/postrider.Work] instead, which is built on it. Call [New]
// yourself if you need all of [relay.Config], or [relay.Relay.RunOnce]. The publisher comes from your
// broker's package.
//
//	r, err := pgrelay.New(pool, pgstore.DefaultSchema, relay.Config{
//		Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: publisher}},
//	})
//	…
//	err = r.Run(ctx) // until ctx ends
//
// MySQL and SQLite need no such package: pass the result of mysqlstore.Open or sqlitestore.Open to
// [relay.New].
package pgrelay

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// New returns a relay that polls the tables in a schema. An empty schema means
// pgstore.DefaultSchema. config needs at least one route, and its Store must be nil. New does not
// connect and starts nothing: call Run or RunOnce. The error contains all problems of the arguments.
//
// The relay does not close the pool. If the application uses all connections of the pool,
// messages wait. So give the relay of a busy application its own pool, and set that up with
// pgstore.Watchful. Handlers may share that pool. Each lease uses up to two connections at a time,
// and the relay one more. With a pool of at least four connections, an idle relay also keeps a
// connection for notifications, which does not count against the pool's size.
//
// Behind a pooler that shares sessions, the pool must not use named prepared statements: set
// pgx.QueryExecModeCacheDescribe. The search_path of the pool's role must not name a schema
// before pg_catalog.
//
// To stream the write-ahead log, use program.Run instead.
func New(pool *pgxpool.Pool, schema pgstore.Schema, config relay.Config) (*relay.Relay, error) {
	var errs []error
	if pool == nil {
		errs = append(errs, errors.New("pgrelay: the pool is nil"))
	}
	if config.Store != nil {
		errs = append(errs, errors.New("pgrelay: Config.Store is set: leave it out, or call relay.New"))
	}
	store, storeErr := poll.New(poll.Config{Pool: pool, Schema: schema})
	config.Store = store
	if config.Command == nil && schema.Name() != pgstore.DefaultSchema {
		config.Command = commandIn(schema)
	}
	r, relayErr := relay.New(config)
	if err := errors.Join(append(errs, storeErr, relayErr)...); err != nil {
		return nil, err
	}
	return r, nil
}

// commandIn returns a relay.Config.Command that selects the schema.
func commandIn(schema pgstore.Schema) func(words string) string {
	flag := " " + cmdline.Flag("schema", schema.Name())
	return func(words string) string {
		if command, operands, found := strings.Cut(words, " -- "); found { // flags must precede them
			return "postrider " + command + flag + " -- " + operands
		}
		return "postrider " + words + flag
	}
}
