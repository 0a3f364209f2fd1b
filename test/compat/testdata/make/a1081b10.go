package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // driver "pgx"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Version 0.5.0 (a1081b10) adds timers, and on PostgreSQL capture.
func init() {
	// Without this, a removed topic blocks no key.
	tuneRollback = func(r relay.Route) relay.Route { r.OnFailure = relay.Hold; return r }
	afterRelays = func(ctx context.Context, w *world) error {
		db, writer, err := w.openSQL()
		if err != nil {
			return err
		}
		defer db.Close()
		if err := scheduleTimers(ctx, db, writer); err != nil {
			return err
		}
		if !strings.HasPrefix(w.at, "postgres") {
			return nil
		}
		return w.interruptBackfill(ctx, db)
	}
}

func (w *world) openSQL() (*sql.DB, *outbox.Writer[*sql.Tx], error) {
	if path, ok := strings.CutPrefix(w.at, "sqlite:"); ok {
		db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)&_txlock=immediate")
		return db, outbox.NewWriter(sqlitestore.SQL{}), err
	}
	if !mysqlurl.Is(w.at) {
		db, err := sql.Open("pgx", w.at)
		return db, outbox.NewWriter(pgstore.SQL{}), err
	}
	config, err := mysqlurl.Parse(w.at)
	if err != nil {
		return nil, nil, err
	}
	db, err := sql.Open("mysql", config.FormatDSN())
	return db, outbox.NewWriter(mysqlstore.SQL{}), err
}

// scheduleTimers leaves five timers of the topic reminders and the type remind. These are their keys:
//
//	due, due-too  due
//	limited       due only because of Latest
//	far, far-too  not due
func scheduleTimers(ctx context.Context, db *sql.DB, writer *outbox.Writer[*sql.Tx]) error {
	past, future := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	timer := func(key string, notBefore, latest time.Time) outbox.Timer {
		return outbox.Timer{Latest: latest, Message: outbox.Message{
			Topic: "reminders", Key: key, Type: "remind", NotBefore: notBefore,
			Payload: []byte("stored"), Headers: map[string]string{"trace": "abc"},
		}}
	}
	var noLimit time.Time
	return sqltx.InTx(ctx, db, func(tx *sql.Tx) error {
		return errors.Join(
			writer.Schedule(ctx, tx, timer("due", past, noLimit)),
			writer.Schedule(ctx, tx, timer("due-too", past, noLimit)),
			writer.Schedule(ctx, tx, timer("limited", future, past)),
			writer.Schedule(ctx, tx, timer("far", future, noLimit)),
			writer.Schedule(ctx, tx, timer("far-too", future, noLimit)),
		)
	})
}

// The version of a backfill's position depends on the OIDs and transaction ids of the triggers, which a
// restore changes. backfill_version computes it as this release does, so that a test can correct it.
const productsSQL = `
	CREATE TABLE products (id int PRIMARY KEY, name text, cost int);
	INSERT INTO products SELECT n, 'old', 0 FROM generate_series(1, 40) AS n;
	SELECT postrider.capture('products', 'products', '{name}');
	UPDATE products SET name = 'changed' WHERE id = 1;

	CREATE FUNCTION backfill_version() RETURNS text LANGUAGE sql AS $$
		SELECT encode(sha256(convert_to(concat_ws(' ',
			(SELECT DISTINCT prosrc FROM pg_trigger JOIN pg_proc AS p ON p.oid = tgfoid WHERE tgrelid = root),
			(SELECT string_agg(format('%s:%s', oid, xmin), ' ' ORDER BY oid) FROM pg_trigger WHERE tgrelid = root),
			(SELECT format('%s:%s:%s', indkey, indclass, indcollation) FROM pg_index WHERE indrelid = root AND indisprimary)
		), 'UTF8')), 'hex') FROM CAST('public.products' AS regclass) AS root
	$$`

// interruptBackfill leaves the captured table products with 40 rows, and a live message for row 1. A
// backfill was killed when it had sent the rows 1 to 16, except for row 5, which was locked.
func (w *world) interruptBackfill(ctx context.Context, db *sql.DB) error {
	if _, err := db.ExecContext(ctx, productsSQL); err != nil {
		return err
	}
	holder, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer holder.Rollback()
	if _, err := holder.ExecContext(ctx, `SELECT FROM products WHERE id = 5 FOR UPDATE`); err != nil {
		return err
	}
	backfill := exec.Command(w.program, "backfill", "products", "--yes", "--db", w.at)
	backfill.Stderr = os.Stderr
	if err := backfill.Start(); err != nil {
		return err
	}
	defer backfill.Wait()
	defer backfill.Process.Kill()

	const waits = `SELECT EXISTS (SELECT FROM postrider.backfill WHERE sent = 15 AND skipped = '[["5"]]' AND version = backfill_version())`
	for range 120 {
		var waiting bool
		if err := db.QueryRowContext(ctx, waits).Scan(&waiting); err != nil || waiting {
			return err
		}
		time.Sleep(time.Second)
	}
	return fmt.Errorf("still false: %s", waits)
}
