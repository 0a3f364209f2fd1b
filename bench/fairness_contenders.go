package main

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/store/pgstore"
)

// createDatabase makes an empty database on PostgreSQL.
func (r *fairRun) createDatabase(ctx context.Context) (db *pgxpool.Pool, url string, err error) {
	r.readers++
	name := fmt.Sprint("fairness_", r.readers)
	for _, statement := range []string{"CREATE DATABASE " + name + " TEMPLATE template0", "CHECKPOINT"} {
		if _, err := r.admin.Exec(ctx, statement); err != nil {
			return nil, "", err
		}
	}
	url = r.server.URL(name)
	if db, err = pgxpool.New(ctx, url); err != nil {
		return nil, "", err
	}
	r.atEnd(func() {
		db.Close()
		_, _ = r.admin.Exec(context.WithoutCancel(ctx), "DROP DATABASE "+name+" WITH (FORCE)") // the server goes with the run
	})
	r.logBytes = func() (n int64, err error) {
		err = db.QueryRow(ctx, `SELECT pg_current_wal_insert_lsn() - '0/0'`).Scan(&n)
		return n, err
	}
	return db, url, nil
}

func (r *fairRun) startRiver(ctx context.Context) error {
	var river contender.River
	db, url, err := r.createDatabase(ctx)
	if err != nil {
		return err
	}
	insert, err := river.Insert(ctx, db)
	if err = errors.Join(err, river.Setup(ctx, db), contender.Source(ctx, db, firstOfNeighbour, r.neighbour.messages)); err != nil {
		return err
	}
	r.commitQuiet = func(m contender.Message) error {
		return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return insert(ctx, tx, m) })
	}
	r.addNeighbour = func() error {
		err := river.Fill(ctx, db)
		if err == nil {
			_, err = db.Exec(ctx, "ANALYZE river_job") // otherwise it keeps the plans for an empty table
		}
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	p, err := startProcess(ctx, self)
	if err != nil {
		return err
	}
	r.pid = p.cmd.Process.Pid
	r.atEnd(p.kill)
	go func() { <-p.done; r.abort(p.err) }()
	if err := p.prepare(job{Contender: "river", Options: contender.Options{URL: url, Webhook: r.webhook, Calls: webhookCalls}}); err != nil {
		return err
	}
	return p.tell("go")
}

func (r *fairRun) startOnPostgres(ctx context.Context) error {
	db, url, err := r.createDatabase(ctx)
	if err != nil {
		return err
	}
	r.commitQuiet = func(m contender.Message) error {
		return enqueueFor(ctx, db, fmt.Sprint("quiet-", m.N%quietTenants), m)
	}
	r.addNeighbour = func() error {
		if r.neighbour.kind == refusedTenant {
			r.startStream(ctx, db)
			return nil
		}
		r.receiver.instant.Store(r.neighbour.kind == replayed)
		if err := r.commitBacklog(ctx, db); err != nil || r.neighbour.kind != replayed {
			return err
		}
		if !reaches(ctx, &r.receiver.neighbour, r.neighbour.messages, 10*time.Minute) {
			return errors.New("the messages to replay have not arrived")
		}
		r.receiver.instant.Store(false)
		for settled := false; !settled; time.Sleep(100 * time.Millisecond) {
			err := db.QueryRow(ctx, `SELECT sum(pos) >= $1 FROM postrider.cursor`, r.neighbour.messages).Scan(&settled)
			if err != nil {
				return err
			}
		}
		return r.command(ctx, "replay", "--route", "hook", "--since", "24h", "--yes")
	}
	return r.startRelay(ctx, url)
}

func enqueueFor(ctx context.Context, db *pgxpool.Pool, tenant string, m contender.Message) error {
	_, err := db.Exec(ctx, `SELECT postrider.enqueue('orders', $1::bytea, $2, 'order.created', $3)`, m.Payload, m.Key, fmt.Sprintf(`{"tenant":%q}`, tenant))
	return err
}

// startStream commits the neighbour's messages steadily in the background, each with its own key.
func (r *fairRun) startStream(ctx context.Context, db *pgxpool.Pool) {
	var stream sync.WaitGroup
	r.atEnd(stream.Wait)
	stream.Go(func() {
		_, err := commitSteadily(ctx, firstOfNeighbour, r.neighbour.messages, refusedRate, func(m contender.Message) error {
			m.Key = fmt.Sprint("import-", m.N)
			return enqueueFor(ctx, db, "refused", m)
		})
		if err != nil {
			r.abort(err)
		}
	})
}

// commitBacklog commits the neighbour's messages in one transaction.
func (r *fairRun) commitBacklog(ctx context.Context, db *pgxpool.Pool) error {
	keys, tenants := r.neighbour.messages, 1
	switch r.neighbour.kind {
	case hotKeys:
		keys = r.neighbour.owners
	case busyTenants:
		tenants = r.neighbour.owners
	}
	script := fmt.Sprintf(`CREATE TEMPORARY TABLE backlog ON COMMIT DROP AS SELECT key, tenant, postrider.shard_of(key) AS shard
		FROM (SELECT 'import-' || n %% %d AS key, 'large-' || n %% %d AS tenant FROM generate_series(1, %d) AS n) AS keys;`, keys, tenants, r.neighbour.messages)
	for shard := range pgstore.DefaultShards {
		script += fmt.Sprintf(`INSERT INTO %s (id, topic, key, type, headers, payload)
			SELECT gen_random_uuid(), 'orders', key, 'order.imported', ('{"tenant":"' || tenant || '"}')::json, '\x%x' FROM backlog WHERE shard = %d;`,
			pgstore.Schema("").Log(shard), contender.NewMessage(firstOfNeighbour).Payload, shard)
	}
	_, err := db.Exec(ctx, script)
	return err
}

func (r *fairRun) startOnMySQL(ctx context.Context) error {
	config, err := r.mysql.CreateDatabase(ctx)
	if err != nil {
		return err
	}
	config.InterpolateParams = true
	db, err := sql.Open("mysql", config.FormatDSN())
	if err != nil {
		return err
	}
	r.atEnd(func() { _ = db.Close() })
	r.commitQuiet = func(m contender.Message) error {
		_, err := db.ExecContext(ctx, `INSERT INTO postrider_outbox (topic, message_key, payload) VALUES ('orders', ?, ?)`, m.Key, m.Payload)
		return err
	}
	r.logBytes = func() (n int64, err error) {
		err = db.QueryRowContext(ctx, `SHOW GLOBAL STATUS LIKE 'Innodb_os_log_written'`).Scan(new(string), &n)
		return n, err
	}
	r.addNeighbour = func() error { return r.passBehindSnapshot(ctx, db) }
	return r.startRelay(ctx, fmt.Sprintf("mysql://%s:%s@%s/%s", config.User, config.Passwd, config.Addr, config.DBName))
}

// passBehindSnapshot opens a snapshot, which ends with ctx, and lets the relay number the neighbour's messages.
func (r *fairRun) passBehindSnapshot(ctx context.Context, db *sql.DB) error {
	const numberedSQL = `SELECT SUM(last_seq) FROM postrider_counter`
	snapshot, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
	if err != nil {
		return err
	}
	var before, numbered int
	err = snapshot.QueryRowContext(ctx, numberedSQL).Scan(&before)
	for left := r.neighbour.messages; err == nil && left > 0; left -= 1000 {
		_, err = db.ExecContext(ctx, `INSERT INTO postrider_outbox (topic, message_key, payload)
			SELECT 'other', bucket, REPEAT('x', 2048) FROM postrider_key_lock LIMIT ?`, min(left, 1000))
	}
	for ; err == nil && numbered < before+r.neighbour.messages; time.Sleep(50 * time.Millisecond) {
		err = db.QueryRowContext(ctx, numberedSQL).Scan(&numbered)
	}
	return err
}

// startRelay migrates the database, and starts a relay.
func (r *fairRun) startRelay(ctx context.Context, url string) error {
	folder, err := os.MkdirTemp("", "bench-fairness-")
	if err != nil {
		return err
	}
	r.atEnd(func() { _ = os.RemoveAll(folder) })
	r.configFile = filepath.Join(folder, "postrider.yaml")
	secretFile := filepath.Join(folder, "hook.key")
	config := fmt.Sprintf("database: %q\nhttp: \"off\"\nroutes:\n  - name: hook\n    topics: [orders]\n    to: %q\n", url, r.webhook+"#allow=127.0.0.1&secret_file="+secretFile)
	if r.neighbour.tenantHeader || r.neighbour.kind == busyTenants {
		config += "    tenant_header: tenant\n"
	}
	if r.neighbour.inFlight > 0 {
		config += fmt.Sprintf("limits:\n  in_flight_messages: %d\n", r.neighbour.inFlight)
	}
	if err := errors.Join(os.WriteFile(secretFile, []byte(webhookSecret), 0o600), os.WriteFile(r.configFile, []byte(config), 0o600)); err != nil {
		return err
	}
	if err := r.command(ctx, "migrate", "up"); err != nil {
		return err
	}
	if r.neighbour.waiting {
		if err := r.addNeighbour(); err != nil {
			return err
		}
	}
	if r.neighbour.reshard > 0 {
		if err := r.command(ctx, "reshard", "--yes", "--shards", fmt.Sprint(r.neighbour.reshard)); err != nil {
			return err
		}
	}
	var output bytes.Buffer
	relay := exec.CommandContext(ctx, r.contender.program, "relay", "--config", r.configFile)
	relay.Stderr = &output
	if err := relay.Start(); err != nil {
		return err
	}
	r.pid = relay.Process.Pid
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.abort(fmt.Errorf("the relay has ended (%v):\n%s", relay.Wait(), &output))
	}()
	r.atEnd(func() { <-ended })
	return nil
}

func (r *fairRun) command(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, r.contender.program, append(args, "--config", r.configFile)...).CombinedOutput(); err != nil {
		return fmt.Errorf("postrider %s: %w\n%s", args[0], err, out)
	}
	return nil
}
