package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/store/pgstore"
)

// verifyLost is how many messages the consumer of section verify has not handled.
const verifyLost = 17

// verifySection: how long postrider verify takes, and how much memory.
func (b *bench) verifySection(ctx context.Context) error {
	const name = "bench_verify"
	n := max(5*b.n, verifyLost)
	program, remove, err := contender.Program(ctx)
	if err != nil {
		return err
	}
	defer remove()
	if err := b.fillVerified(ctx, name, n); err != nil {
		return err
	}
	t := &table{title: fmt.Sprintf("Verify %s messages", short(float64(n))),
		note:   "The outbox and the inbox are in PostgreSQL. There is no grace period. Memory is the peak of the process.",
		header: []string{"missing", "undecided", "seconds", "MiB"}}
	for _, consumer := range []string{"billing", "one that has handled nothing"} {
		var seconds, memory spread
		var report struct{ Compared, Missing, Undecided int }
		for range b.rounds {
			url, began := b.server.URL(name), time.Now()
			out, peak, err := runWatched(exec.CommandContext(ctx, program,
				"verify", "--db", url, "--inbox", url, "--consumer", consumer, "--grace", "0s", "--json"))
			if err != nil {
				return err
			}
			if err := json.Unmarshal(out, &report); err != nil || report.Compared != n {
				return fmt.Errorf("verify has not compared %d messages: %s", n, out)
			}
			seconds, memory = append(seconds, time.Since(began).Seconds()), append(memory, peak)
		}
		t.add(fmt.Sprint(report.Missing), fmt.Sprint(report.Undecided), seconds.span(1), memory.span(0))
	}
	return b.write(t)
}

// fillVerified makes a database with n sent messages. The inbox of billing lacks verifyLost of them.
func (b *bench) fillVerified(ctx context.Context, name string, n int) error {
	for _, statement := range []string{`DROP DATABASE IF EXISTS ` + name, `CREATE DATABASE ` + name + ` TEMPLATE template0`} {
		if _, err := b.admin.Exec(ctx, statement); err != nil {
			return err
		}
	}
	pool, err := pgxpool.New(ctx, b.server.URL(name))
	if err != nil {
		return err
	}
	defer pool.Close()
	if _, err := pgstore.Migrate(ctx, pool, pgstore.Options{Shards: 1}); err != nil {
		return err
	}
	_, err = pool.Exec(ctx, fmt.Sprintf(`
		INSERT INTO postrider.log_0 (id, topic, key, payload)
			SELECT gen_random_uuid(), 'orders', 'key ' || i %% 10000, repeat('x', %d)::bytea FROM generate_series(1, %d) AS i;
		INSERT INTO postrider.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started)
			SELECT 'bench', 0, max(seq), gen_random_uuid(), 'bench', now(), '{**}', 0, 0 FROM postrider.log_0;
		INSERT INTO postrider.inbox (consumer, id) SELECT 'billing', id FROM postrider.log_0 ORDER BY id OFFSET %d`,
		contender.PayloadSize, n, verifyLost), pgx.QueryExecModeSimpleProtocol)
	if err == nil {
		_, err = pool.Exec(ctx, `VACUUM ANALYZE`)
	}
	return err
}

// runWatched returns a command's output, and the peak of its memory in MiB. It asks Linux while the
// command runs, because the peak that wait reports includes the memory of the parent.
func runWatched(cmd *exec.Cmd) (output []byte, peak float64, err error) {
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Start(); err != nil {
		return nil, 0, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return nil, 0, fmt.Errorf("%w: %s", err, &said)
			}
			return out.Bytes(), peak, nil
		case <-time.After(10 * time.Millisecond):
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kB float64
		if _, err := fmt.Sscan(rest, &kB); err == nil {
			peak = kB / 1024
		}
	}
}
