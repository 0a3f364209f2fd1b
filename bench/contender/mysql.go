package contender

import (
	"context"
	"database/sql"
	"errors"
	"strings"

	"github.com/ThreeDotsLabs/watermill"
	watermillsql "github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// MySQL is a contender on MySQL or MariaDB.
type MySQL struct {
	// ID selects it in Open.
	ID string
	// Name is for tables.
	Name string
	// Setup makes the tables in an empty database.
	Setup func(context.Context, *sql.DB) error
	// Enqueue writes messages as the contender's users do.
	Enqueue func(context.Context, *sql.Tx, []Message) error
	// Run publishes to the sink until its context ends. The pool and the config lead to the same database.
	Run func(context.Context, *sql.DB, *mysql.Config, Options, *Sink) error
}

// The contenders on MySQL. The poller's table has nothing but a primary key.
var (
	MySQLPoller      = MySQL{"poller_mysql", "SKIP LOCKED, DELETE, batch 1000", setUpBare, insertInto("bare_outbox"), runPoller}
	MySQLPostrider   = MySQL{"postrider_mysql", "postrider", setUpPostrider, enqueuePostrider, runPostrider}
	MySQLPlainInsert = MySQL{"insert_mysql", "order + INSERT INTO postrider_outbox", setUpPostrider, insertInto("postrider_outbox"), runPostrider}
	MySQLWatermill   = MySQL{"watermill_mysql", "watermill-sql, batch 1000", setUpWatermill, enqueueWatermill, runWatermill}
)

const mysqlBatch = 1000

// open is Contender.Open. The URL is a DSN, and the connections are made during the run.
func (c MySQL) open(o Options, sink *Sink) (func(context.Context) error, error) {
	config, err := mysql.ParseDSN(o.URL)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		db, err := sql.Open("mysql", o.URL)
		if err != nil {
			return err
		}
		defer db.Close()
		return c.Run(ctx, db, config, o, sink)
	}, nil
}

// InTx commits what work does, unless it fails.
func InTx(ctx context.Context, db *sql.DB, level sql.IsolationLevel, work func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: level})
	if err != nil {
		return err
	}
	if err := work(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

func setUpBare(ctx context.Context, db *sql.DB) error {
	_, err := db.ExecContext(ctx, `CREATE TABLE bare_outbox (seq BIGINT AUTO_INCREMENT PRIMARY KEY, id BINARY(16) NOT NULL,
		topic VARCHAR(255) NOT NULL, message_key VARCHAR(1024) NOT NULL, type VARCHAR(255) NOT NULL, payload LONGBLOB NOT NULL,
		content_type VARCHAR(255) NOT NULL DEFAULT 'application/json', headers JSON, created_at DATETIME(6) NOT NULL DEFAULT NOW(6))`)
	return err
}

func insertInto(table string) func(context.Context, *sql.Tx, []Message) error {
	return func(ctx context.Context, tx *sql.Tx, msgs []Message) error {
		var args []any
		for _, m := range msgs {
			id := uuid.New()
			args = append(args, id[:], "orders", m.Key, "order.created", m.Payload)
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO `+table+` (id, topic, message_key, type, payload) VALUES `+strings.Repeat(",(?,?,?,?,?)", len(msgs))[1:], args...)
		return err
	}
}

func runPoller(running context.Context, db *sql.DB, _ *mysql.Config, _ Options, sink *Sink) (err error) {
	ctx := context.WithoutCancel(running)
	for err == nil && running.Err() == nil {
		var ids []any
		err = InTx(ctx, db, sql.LevelReadCommitted, func(tx *sql.Tx) error {
			const take = `SELECT seq, topic, message_key, type, payload FROM bare_outbox ORDER BY seq LIMIT ? FOR UPDATE SKIP LOCKED`
			err := sqltx.EachRow(ctx, tx, take, []any{mysqlBatch}, func(scan func(...any) error) error {
				var r taken
				err := scan(&r.id, &r.topic, &r.key, &r.kind, &r.payload)
				ids = append(ids, r.id)
				sink.MarkPayload(r.payload)
				return err
			})
			if err != nil || len(ids) == 0 {
				return err
			}
			sink.Batch(len(ids))
			_, err = tx.ExecContext(ctx, `DELETE FROM bare_outbox WHERE seq IN (`+strings.Repeat(",?", len(ids))[1:]+`)`, ids...)
			return err
		})
		if len(ids) == 0 {
			pause(running, idlePause)
		}
	}
	return err
}

func setUpPostrider(ctx context.Context, db *sql.DB) error {
	return mysqlstore.Migrate(ctx, db, mysqlstore.Options{})
}

var mysqlWriter = outbox.NewWriter(mysqlstore.SQL{})

func enqueuePostrider(ctx context.Context, tx *sql.Tx, msgs []Message) error {
	out := make([]outbox.Message, len(msgs))
	for i, m := range msgs {
		out[i] = outbox.Message{Topic: "orders", Key: m.Key, Type: "order.created", Payload: m.Payload}
	}
	return mysqlWriter.Enqueue(ctx, tx, out...)
}

func runPostrider(ctx context.Context, _ *sql.DB, config *mysql.Config, o Options, sink *Sink) error {
	store, err := mysqlstore.Open(ctx, config)
	if err != nil {
		return err
	}
	r, err := relayOn(store, o, sink)
	if err == nil {
		err = r.Run(ctx)
	}
	return errors.Join(err, store.Close())
}

var watermillMySQL = watermillsql.DefaultMySQLSchema{GeneratePayloadType: func(string) string { return "LONGBLOB" }, SubscribeBatchSize: mysqlBatch}

func mysqlSubscriber(db *sql.DB) (*watermillsql.Subscriber, error) {
	return watermillsql.NewSubscriber(watermillsql.BeginnerFromStdSQL(db), watermillsql.SubscriberConfig{
		PollInterval: idlePause, SchemaAdapter: watermillMySQL, OffsetsAdapter: watermillsql.DefaultMySQLOffsetsAdapter{},
	}, watermill.NopLogger{})
}

func setUpWatermill(ctx context.Context, db *sql.DB) error {
	s, err := mysqlSubscriber(db)
	if err == nil {
		err = s.SubscribeInitialize(watermillTopic)
	}
	if err == nil { // with interpolateParams, MySQL refuses its bytes for a JSON column
		_, err = db.ExecContext(ctx, "ALTER TABLE watermill_"+watermillTopic+" MODIFY metadata BLOB")
	}
	return err
}

func enqueueWatermill(ctx context.Context, tx *sql.Tx, msgs []Message) error {
	return publishWatermill(ctx, watermillsql.TxFromStdSQL(tx), watermillMySQL, msgs...)
}

func runWatermill(ctx context.Context, db *sql.DB, _ *mysql.Config, _ Options, sink *Sink) error {
	s, err := mysqlSubscriber(db)
	if err != nil {
		return err
	}
	return Watermill{Batch: mysqlBatch}.consume(ctx, s, sink)
}
