package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/mysqlserver"
)

const (
	quietRate  = 20 // messages a second
	answerTime = 20 * time.Millisecond
)

// neighbourKind is what happens beside the quiet traffic.
type neighbourKind int

const (
	noNeighbour neighbourKind = iota
	hotKey
	largeTenant
	replayed
	refused
	oldSnapshot
)

// neighbour is one case of section fairness.
type neighbour struct {
	name     string
	kind     neighbourKind
	messages int
	grace    time.Duration // from its commit until the measurement
	deep     bool          // takes long, so peers run it only if --cases names it
}

func (o options) neighbours() []neighbour {
	return []neighbour{
		{"key", hotKey, o.n / 4, o.span * 5 / 3, false},
		{"tenant", largeTenant, o.n / 4, o.span * 5 / 3, false},
		{"deep-key", hotKey, o.n * 5 / 2, o.span * 10, true},
		{"deep-tenant", largeTenant, o.n * 5 / 2, o.span * 10, true},
		{"replay", replayed, o.n / 2, 0, false},
		{"refused", refused, o.n / 40, 0, false},
		{"snapshot", oldSnapshot, o.n / 2, o.span / 3, false},
	}
}

func neighbourNames() (names []string) {
	for _, n := range (options{}).neighbours() {
		names = append(names, n.name)
	}
	return names
}

// capacity is how many messages a second the receiver leaves for the neighbour, or 0 if it sends none.
func (n neighbour) capacity() float64 {
	switch n.kind {
	case hotKey:
		return perSecond(1, answerTime)
	case largeTenant, replayed:
		return perSecond(webhookCalls, answerTime) - quietRate
	}
	return 0
}

// fairContender is a build of postrider, or River if it has no program.
type fairContender struct {
	name, program string
	peer          bool
}

func (b *bench) runsCase(c fairContender, n neighbour) bool {
	if c.program == "" && n.kind != largeTenant && n.kind != refused {
		return false
	}
	return slices.Contains(b.cases, n.name) || len(b.cases) == 0 && !(n.deep && c.peer)
}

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
	t := &table{title: "Fairness",
		header: []string{"contender", "neighbour", "its messages", "p50 ms", "× alone", "p99 ms", "× alone", "unsent", "neighbour/s", "× what is left", "peak MiB", "log bytes/message"},
		note: fmt.Sprintf("%d quiet messages a second go to a webhook that takes %v and gets %d requests at a time. One run each. Times are from the commit to the answer, "+
			"over %v. They begin %v after the commit of a key's or tenant's backlog, %v after a deep one, and at once after a replay or refused messages (502). "+
			"With unsent quiet messages, times are lower bounds. Log bytes are all write-ahead or redo log since the neighbour's commit, for each accepted message. "+
			"Only this build has a tenant header, and only beside a tenant. River has one queue, %[3]d workers, and no keys or replays. "+
			"Behind the snapshot, messages of 2 KB have passed on a topic without a route.",
			quietRate, answerTime, webhookCalls, b.fairWindow(), b.neighbours()[0].grace, b.neighbours()[2].grace)}
	for _, flavor := range []mysqlserver.Flavor{"", mysqlserver.MariaDB, mysqlserver.MySQL8} {
		for _, c := range contenders {
			if err := b.fairRows(ctx, t, c, flavor); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return b.write(t)
}

func (o options) fairWindow() time.Duration { return o.span * 5 / 2 }

// fairRows measures one contender, first without a neighbour. Without a flavor it uses PostgreSQL.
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
	for _, n := range slices.Insert(cases, 0, neighbour{name: "none"}) {
		got, err := (&fairRun{bench: b, contender: c, neighbour: n, mysql: server}).run(ctx)
		if err != nil {
			return fmt.Errorf("neighbour %s: %w", n.name, err)
		}
		if n.kind == noNeighbour {
			alone = got
		}
		row := append([]string{c.name, n.name, short(float64(n.messages))}, got.cells(alone, n.capacity())...)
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

func (r fairResult) cells(alone fairResult, capacity float64) (cells []string) {
	for _, q := range []float64{0.5, 0.99} {
		cells = append(cells, fmt.Sprintf("%.0f", r.quantile(q)), fmt.Sprintf("%.1f", r.quantile(q)/alone.quantile(q)))
	}
	rate, share, written := "–", "–", "–"
	if capacity > 0 {
		rate, share = fmt.Sprintf("%.0f", r.neighbourRate), fmt.Sprintf("%.2f", r.neighbourRate/capacity)
	}
	if r.logPerMessage > 0 {
		written = short(r.logPerMessage)
	}
	return append(cells, fmt.Sprintf("%d of %d", r.unsent, len(r.latencies)), rate, share, fmt.Sprint(r.peak>>20), written)
}
