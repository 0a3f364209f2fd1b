package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/backoff"
)

// workerContender is a program that follows the protocol of bench/workers/worker.js.
type workerContender struct {
	name, remark string
	peer         int // the index of the contender that it is compared with
	messages     int
	command      []string
}

func workerContenders(n int) []workerContender {
	return []workerContender{
		{"pg-boss 12.45", "no order; a hand-written loop over batches of 250; 8 workers, burst mode", 0, n, []string{"node", "worker.js", "pgboss"}},
		{"pg-boss 12.45, transactional", "no order; 8 workers, burst mode; completes the job instead of an inbox record", 0, n, []string{"node", "worker.js", "pgboss-transactional"}},
		{"postrider, Node.js", "order per key; default settings", 0, n, []string{"node", "worker.js", "node"}},
		{"postrider, Node.js, concurrency 32", "order per key; limited by the pool", 0, n, []string{"node", "worker.js", "queued"}},
		{"procrastinate 3.12", "no order; async task, concurrency 30", 4, n, []string{"venv/bin/python", "worker.py", "procrastinate"}},
		{"postrider, Python asyncio", "order per key; default settings", 4, n, []string{"venv/bin/python", "worker.py", "asyncio"}},
		{"postrider, Python threads", "order per key; default settings", 4, n, []string{"venv/bin/python", "worker.py", "threads"}},
	}
}

const workerTablesSQL = `CREATE TABLE invoices (order_id text NOT NULL, n integer NOT NULL, at timestamptz DEFAULT clock_timestamp());
	CREATE TABLE source AS SELECT n, gen_random_uuid() AS id, 'order-' || n %% 10000 AS key, repeat('x', %d) AS note FROM generate_series(1, %d) AS n`

// workersSection measures handlers in Node.js and Python.
func (b *bench) workersSection(ctx context.Context) error {
	return withWorkers(ctx, func(dir, binary string) error {
		n := max(b.n/20, 2)
		contenders := workerContenders(n)
		got, err := b.measureWorkers(ctx, dir, binary, contenders)
		if err != nil {
			return err
		}
		t := &table{title: fmt.Sprintf("Workers in Node.js and Python: %s messages", short(float64(n))),
			note: fmt.Sprintf("Each message has one transaction, with pg or psycopg, which inserts an inbox record and an invoice. %d run at the same time. "+
				"The clock runs from the first invoice to the last. The client's CPU time includes the child relay.", contender.HandlerTransactions),
			header: []string{"contender", "handled/s", "× its peer", "PostgreSQL µs/message", "client µs/message", "remark"}}
		for i, c := range contenders {
			f := got[i]
			t.add(c.name, f.rate.rate(), f.rate.over(got[c.peer].rate).span(2), f.server.plain(0), f.client.plain(0), c.remark)
		}
		return b.write(t)
	})
}

// measureWorkers runs each contender once per round, in the directory of withWorkers.
func (b *bench) measureWorkers(ctx context.Context, dir, binary string, contenders []workerContender) ([]figures, error) {
	got := make([]figures, len(contenders))
	for round := range b.rounds {
		for _, at := range turn(len(got), round) {
			c := contenders[at]
			cmd := exec.Command(c.command[0], c.command[1:]...)
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "BINARY="+binary, "TRANSACTIONS="+strconv.Itoa(contender.HandlerTransactions), "BATCH_SIZE="+strconv.Itoa(b.batch),
				"MESSAGES="+strconv.Itoa(c.messages))
			if err := b.runWorker(ctx, cmd, c.messages, &got[at]); err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
			b.log.Info("handled", "contender", c.name, "per_second", int(got[at].rate[round]))
		}
	}
	return got, nil
}

// workerDatabase returns a new database with n rows in the table source.
func (b *bench) workerDatabase(ctx context.Context, e contender.Entry, n int) (*database, error) {
	d, err := b.database(ctx, e)
	if err != nil {
		return nil, err
	}
	_, err = d.pool.Exec(ctx, fmt.Sprintf(workerTablesSQL, contender.PayloadSize, n))
	return d, err
}

// runWorker has cmd enqueue and handle n messages, and adds its measurements to f. It fails unless
// each message took effect once.
func (b *bench) runWorker(ctx context.Context, cmd *exec.Cmd, n int, f *figures) (err error) {
	entry := contender.Entry{ID: "workers", Name: "workers", Contender: contender.Postrider{}}
	defer b.forget(ctx, entry)
	d, err := b.workerDatabase(ctx, entry, n)
	if err != nil {
		return err
	}
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = append(cmd.Env, "DATABASE_URL="+d.url), &stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	defer func() {
		_, _ = cmd.Process.Signal(syscall.SIGTERM), stdin.Close()
		_ = cmd.Wait()
		if err == nil {
			err = verifyInvoices(ctx, d.pool) // only now, so that a late duplicate counts too
		}
		if err != nil {
			err = fmt.Errorf("%w\n%s", err, &stderr)
		}
	}()
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		return fmt.Errorf("fill the queue: %w", err)
	}
	if err := b.settle(ctx, d); err != nil {
		return err
	}
	server, client := treeTime(b.server.PID()), threadedTreeTime(cmd.Process.Pid)
	if _, err := fmt.Fprintln(stdin); err != nil {
		return err
	}
	seconds, err := awaitInvoices(ctx, d.pool, n)
	f.rate = append(f.rate, float64(n-1)/seconds)
	f.server = append(f.server, float64((treeTime(b.server.PID())-server).Microseconds())/float64(n))
	f.client = append(f.client, float64((threadedTreeTime(cmd.Process.Pid)-client).Microseconds())/float64(n))
	return err
}

// awaitInvoices returns the time from the first to the last of n invoices.
func awaitInvoices(ctx context.Context, db *pgxpool.Pool, n int) (seconds float64, err error) {
	for count, progressed := 0, time.Now(); count < n && backoff.Pause(ctx, 250*time.Millisecond); {
		before := count
		if err := db.QueryRow(ctx, "SELECT count(*) FROM invoices").Scan(&count); err != nil {
			return 0, err
		}
		if count > before {
			progressed = time.Now()
		} else if time.Since(progressed) > time.Minute {
			return 0, fmt.Errorf("stalled after %d of %d messages", count, n)
		}
	}
	err = db.QueryRow(ctx, "SELECT extract(epoch FROM max(at) - min(at)) FROM invoices").Scan(&seconds)
	return seconds, err
}
