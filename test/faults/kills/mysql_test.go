package kills

import (
	"context"
	"database/sql"
	"os"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
)

// This is TestKilledHandlers on MariaDB or MySQL. Here a kill can also hit the numbering.
func TestKilledHandlersOnMySQL(t *testing.T) {
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		database := mysqltest.Database(t, f)
		p := &path{
			t: t, broker: handlersOnMySQL, url: database.FormatDSN(), last: map[string]int{},
			db: mysqltest.Open(t, database), outbox: outbox.NewWriter(mysqlstore.SQL{}), states: "postrider_parked",
		}
		if err := mysqlstore.Migrate(t.Context(), p.db, mysqlstore.Options{Shards: 2}); err != nil {
			t.Fatal(err)
		}
		for _, table := range []string{`effect (seq SERIAL, id TEXT, message_key TEXT, n INT)`, `repetition (id TEXT)`} {
			if _, err := p.db.ExecContext(t.Context(), `CREATE TABLE `+table); err != nil {
				t.Fatal(err)
			}
		}
		killHandlers(t, p)
	})
}

func runHandlersOnMySQL(ctx context.Context) error {
	database, err := mysql.ParseDSN(os.Getenv(envDatabase))
	if err != nil {
		return err
	}
	db, err := sql.Open("mysql", os.Getenv(envDatabase))
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxIdleConns(len(handlerTopics) * defaults.Concurrency)
	store, err := mysqlstore.Open(ctx, database)
	if err != nil {
		return err
	}
	defer store.Close()
	config := handlers(countingOnMySQL{mysqlstore.Inbox{DB: db}}, mysqlstore.SQL{}, func(ctx context.Context, tx *sql.Tx, values ...any) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO effect (id, message_key, n) VALUES (?, ?, ?)`, values...)
		return err
	})
	config.Store = store
	r, err := relay.New(config)
	if err != nil {
		return err
	}
	return r.Run(ctx)
}

// countingOnMySQL is an inbox that notes what comes again.
type countingOnMySQL struct{ mysqlstore.Inbox }

func (c countingOnMySQL) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (bool, error) {
	first, err := c.Inbox.Record(ctx, tx, consumer, id)
	if err == nil && !first {
		_, err = tx.ExecContext(ctx, `INSERT INTO repetition (id) VALUES (?)`, id)
	}
	return first, err
}
