package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/mysqlserver"
)

// fairContender is a build of postrider, or River if it has no program.
type fairContender struct {
	name, program string
	peer          bool
}

func (b *bench) runsCase(c fairContender, n neighbour) bool {
	forRiver := n.kind == refused || (n.kind == busyTenants && !n.waiting)
	if c.program == "" && !forRiver {
		return false
	}
	if len(b.cases) > 0 {
		return slices.Contains(b.cases, n.name)
	}
	return !n.long || !c.peer
}

var fairNote = fmt.Sprintf("Quiet messages go to a webhook that gets %d requests at a time. One run each, compared with the last row without a neighbour. "+
	"Times are from the commit to the answer. With unsent quiet messages, they are lower bounds. "+
	"The measured period counts from the neighbour's commit. Cases denied-in-outage (403) and refused-tenant (%d a second, 502) begin while the receiver "+
	"refuses connections, and count from its recovery. Cases waiting-tenant and resharded-tenant (from 4 to 16 shards) count from the relay's start. "+
	"A round is the neighbour's keys or tenants ÷ requests at a time × the time of an answer. "+
	"Log bytes are all write-ahead or redo log since then, for each accepted message. "+
	"The route has a tenant header only beside tenants. River has one queue, %[1]d workers, and no keys or replays. "+
	"Behind the snapshot, messages of 2 KB have passed on a topic without a route.", webhookCalls, refusedRate)

// fairnessSection measures how long quiet messages take beside each neighbour. It drains no backlog.
func (b *bench) fairnessSection(ctx context.Context) error {
	var contenders []fairContender
	if b.wants("postrider") {
		program, remove, err := contender.Program(ctx)
		if err != nil {
			return err
		}
		defer remove()
		contenders = append(contenders, fairContender{"postrider", program, false})
	}
	if b.release != "" {
		contenders = append(contenders, fairContender{"postrider, release", b.release, true})
	}
	if b.wants("river") {
		contenders = append(contenders, fairContender{"river", "", true})
	}
	t := &table{title: "Fairness", note: fairNote,
		header: []string{"contender", "neighbour", "its messages", "quiet/s", "an answer takes", "measured", "p50 ms", "× alone", "p99 ms", "× alone",
			"longest wait in rounds", "unsent", "neighbour/s", "× what is left", "peak MiB", "log bytes/message"}}
	for _, flavor := range []mysqlserver.Flavor{"", mysqlserver.MariaDB, mysqlserver.MySQL8} {
		for _, c := range contenders {
			if err := b.fairRows(ctx, t, c, flavor); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return b.write(t)
}

// withBaselines puts a run without a neighbour before each series of cases that have the same setup.
func withBaselines(cases []neighbour) (runs []neighbour) {
	for i, n := range cases {
		if i == 0 || n.fairSetup != cases[i-1].fairSetup {
			runs = append(runs, neighbour{fairSetup: n.fairSetup, name: "none"})
		}
		runs = append(runs, n)
	}
	return runs
}

// fairRows measures one contender. Without a flavor it uses PostgreSQL.
func (b *bench) fairRows(ctx context.Context, t *table, c fairContender, flavor mysqlserver.Flavor) (err error) {
	cases := slices.DeleteFunc(b.neighbours(), func(n neighbour) bool { return !b.runsCase(c, n) || (n.kind == oldSnapshot) != (flavor != "") })
	if len(cases) == 0 {
		return nil
	}
	var server *mysqlserver.Server
	if flavor != "" {
		if server, err = mysqlserver.New(ctx, flavor, mysqlFlags...); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, server.Close()) }()
		c.name += " on " + string(flavor)
	}
	var alone fairResult
	for _, n := range withBaselines(cases) {
		got, err := (&fairRun{bench: b, contender: c, neighbour: n, mysql: server}).run(ctx)
		if err != nil {
			return fmt.Errorf("neighbour %s: %w", n.name, err)
		}
		if n.kind == noNeighbour {
			alone = got
		}
		period := fmt.Sprintf("%.3g–%.3g s", n.grace.Seconds(), (n.grace + n.window).Seconds())
		row := []string{c.name, n.name, short(float64(n.messages)), fmt.Sprint(n.quietRate), n.answerTime.String(), period}
		row = append(row, got.cells(alone, n)...)
		b.log.Info("measured", "row", row)
		t.add(row...)
	}
	return nil
}

type fairResult struct {
	steady        // has only the latencies
	unsent        int
	neighbourRate float64
	peak          int64 // bytes of memory
	logPerMessage float64
}

func (r fairResult) cells(alone fairResult, n neighbour) (cells []string) {
	for _, q := range []float64{0.5, 0.99} {
		cells = append(cells, fmt.Sprintf("%.0f", r.quantile(q)), fmt.Sprintf("%.1f", r.quantile(q)/alone.quantile(q)))
	}
	rounds, rate, share, written := "–", "–", "–", "–"
	if round := n.round(); round > 0 {
		rounds = fmt.Sprintf("%.2f", slices.Max(r.latencies)/float64(round.Milliseconds()))
	}
	if capacity := n.capacity(); capacity > 0 {
		rate, share = fmt.Sprintf("%.0f", r.neighbourRate), fmt.Sprintf("%.2f", r.neighbourRate/capacity)
	}
	if r.logPerMessage > 0 {
		written = short(r.logPerMessage)
	}
	return append(cells, rounds, fmt.Sprintf("%d of %d", r.unsent, len(r.latencies)), rate, share, fmt.Sprint(r.peak>>20), written)
}
