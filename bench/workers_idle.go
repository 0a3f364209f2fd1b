package main

import (
	"bufio"
	"context"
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

// idleWorkers are the arguments of bench/workers/idle.js. The first is what the others are compared with.
var idleWorkers = []struct {
	name            string
	handlers, calls int
}{
	{"one handler", 1, 1},
	{"ten handlers in one call", 10, 1},
	{"ten calls", 10, 10},
}

// idleCost is what a worker takes without messages, by round.
type idleCost struct{ connections, transactions, resident spread }

// idleWorkerTable measures Node.js workers that have no messages. dir has the programs of bench/workers.
func (b *bench) idleWorkerTable(ctx context.Context, dir, binary string) error {
	got := make([]idleCost, len(idleWorkers))
	for round := range b.rounds {
		for _, at := range turn(len(got), round) {
			w := idleWorkers[at]
			cmd := exec.Command("node", "idle.js", strconv.Itoa(w.handlers), strconv.Itoa(w.calls))
			cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "BINARY="+binary), os.Stderr
			if err := b.measureIdleWorker(ctx, cmd, &got[at]); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}
	t := &table{title: "Idle workers in Node.js",
		note:   fmt.Sprintf("Over %v, after as long a start. Memory is what Node.js and its children have resident, with shared pages counted in each.", b.idle),
		header: []string{"worker", "connections", "× one", "transactions/s", "× one", "MiB", "× one"}}
	one := got[0]
	for i, c := range got {
		t.add(idleWorkers[i].name,
			c.connections.plain(0), c.connections.over(one.connections).plain(2),
			c.transactions.plain(0), c.transactions.over(one.transactions).plain(2),
			c.resident.plain(0), c.resident.over(one.resident).plain(2))
	}
	return b.write(t)
}

func (b *bench) measureIdleWorker(ctx context.Context, cmd *exec.Cmd, cost *idleCost) error {
	entry := contender.Entry{ID: "workers", Name: "workers", Contender: contender.Postrider{}}
	defer b.forget(ctx, entry)
	d, err := b.database(ctx, entry)
	if err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, "DATABASE_URL="+d.url)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	}()
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		return fmt.Errorf("start the worker: %w", err)
	}
	backoff.Pause(ctx, b.idle)
	_, before, err := databaseActivity(ctx, d.pool)
	if err != nil {
		return err
	}
	began := time.Now()
	backoff.Pause(ctx, b.idle)
	connections, after, err := databaseActivity(ctx, d.pool)
	if err != nil {
		return err
	}
	bytes := resident(cmd.Process.Pid, "VmRSS:")
	for _, child := range children(cmd.Process.Pid) {
		bytes += resident(child, "VmRSS:")
	}
	cost.connections = append(cost.connections, float64(connections))
	cost.transactions = append(cost.transactions, float64(after-before)/time.Since(began).Seconds())
	cost.resident = append(cost.resident, float64(bytes)/(1<<20))
	return nil
}

// databaseActivity returns the database's connections other than those of db, and its transactions so far.
func databaseActivity(ctx context.Context, db *pgxpool.Pool) (connections, transactions int64, err error) {
	err = db.QueryRow(ctx, `SELECT numbackends, xact_commit + xact_rollback FROM pg_stat_database WHERE datname = current_database()`).
		Scan(&connections, &transactions)
	return connections - int64(db.Stat().TotalConns()), transactions, err
}
