package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
)

// idleContender is a row of the sections idle and wake.
type idleContender struct {
	id, name string
	queue    idleQueue // nil on MySQL

	// It is either `postrider relay` with routes and a source, or a command.
	routes  int
	source  string
	command []string

	program string // the build of postrider
	dir     string // has the programs of bench/workers, or of bench/graphile
}

// idleQueue creates a contender's tables on PostgreSQL, and enqueues there.
type idleQueue interface {
	Setup(context.Context, *pgxpool.Pool) error
	contender.Inserter
}

// idleContenders are all that the sections idle and wake know. self is the path of this program.
func idleContenders(self string) []idleContender {
	ours := contender.Postrider{}
	return []idleContender{
		{id: "postrider", name: "postrider relay", queue: ours, routes: 1, source: "auto"},
		{id: "postrider_wal", name: "postrider relay, streaming", queue: ours, routes: 1, source: "wal"},
		{id: "postrider_routes", name: "postrider relay, 20 routes", queue: ours, routes: 20, source: "auto"},
		{id: "postrider_node", name: "postrider, Node.js", queue: ours, command: []string{"node", "idle.js", "postrider"}},
		{id: "postrider_go", name: "postrider, Go", queue: ours, command: []string{self, idleCommand, "postrider"}},
		{id: "river", name: "river", queue: contender.River{}, command: []string{self, idleCommand, "river"}},
		{id: "pgboss", name: "pg-boss 12.45", queue: selfFilling{}, command: []string{"node", "idle.js", "pgboss"}},
		{id: graphileID, name: "Graphile Worker 0.18", queue: contender.Graphile{}, command: []string{"node", "idle.js"}},
		{id: "postrider_mysql", name: "postrider relay, MySQL 8.4", routes: 1, source: "auto"},
	}
}

// selfFilling is the queue of a contender that creates its tables and enqueues its message when it starts.
type selfFilling struct{}

func (selfFilling) Setup(context.Context, *pgxpool.Pool) error { return nil }

func (selfFilling) Insert(context.Context, *pgxpool.Pool) (func(context.Context, pgx.Tx, contender.Message) error, error) {
	return func(context.Context, pgx.Tx, contender.Message) error { return nil }, nil
}

const graphileID = "graphile"

func (c idleContender) needsWorkers() bool {
	return slices.Contains(c.command, "node") && c.id != graphileID
}

func (c idleContender) runsProgram() bool { return c.routes > 0 || c.id == "postrider_node" }

// withIdleContenders calls use with those of the contenders that the command line asks for. With --release,
// each that runs the program postrider is followed by the same with that build.
func (b *bench) withIdleContenders(ctx context.Context, contenders []idleContender, use func([]idleContender) error) error {
	contenders = slices.DeleteFunc(contenders, func(c idleContender) bool { return !b.wants(c.id) })
	if len(contenders) == 0 {
		return errors.New("none of the contenders is in it")
	}
	prepared := func(dir, program string) error {
		var all []idleContender
		for _, c := range contenders {
			c.dir, c.program = dir, program
			if c.id == graphileID {
				var err error
				if c.dir, err = install(ctx, "graphile", npmInstall); err != nil {
					return err
				}
				defer os.RemoveAll(c.dir)
			}
			all = append(all, c)
			if b.release != "" && c.runsProgram() {
				c.name, c.program = c.name+", release", b.release
				all = append(all, c)
			}
		}
		return use(all)
	}
	if slices.ContainsFunc(contenders, idleContender.needsWorkers) {
		return withWorkers(ctx, prepared)
	}
	program, remove, err := contender.Program(ctx)
	if err != nil {
		return err
	}
	defer remove()
	return prepared("", program)
}

// silence is a little longer than --idle, so that timeouts of that length have passed.
func (b *bench) silence() time.Duration { return (b.idle * 7 / 6).Round(time.Millisecond) }

// idleCost is what an installation takes without messages, by round.
type idleCost struct{ statements, cpu, connections, traffic, resident spread }

// idleSection measures installations that have nothing to do, all at the same time.
func (b *bench) idleSection(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return b.withIdleContenders(ctx, idleContenders(self), func(contenders []idleContender) error {
		got := make([]idleCost, len(contenders))
		for round := range b.rounds {
			err := b.withInstallations(ctx, contenders, nil, func(ctx context.Context, all []*installation) error {
				b.log.Info("silent", "round", round+1)
				return b.measureIdle(ctx, all, got)
			})
			if err != nil {
				return err
			}
		}
		t := &table{title: "Idle installations",
			note: fmt.Sprintf("With default settings, over %v, after one message and %v of silence. Connections are those at the end. "+
				"The CPU time of PostgreSQL is that of the contender's connections, and of MySQL that of the whole server. "+
				"Memory includes child processes, with shared pages counted in each.", b.idle, b.silence()),
			header: []string{"contender", "statements/s", "database CPU ms/s", "× river", "connections", "GB/month from the database", "resident MiB"}}
		var river spread
		if at := slices.IndexFunc(contenders, func(c idleContender) bool { return c.id == "river" }); at >= 0 {
			river = got[at].cpu
		}
		for i, f := range got {
			t.add(contenders[i].name, f.statements.span(1), f.cpu.span(2), f.cpu.over(river).plain(1),
				f.connections.plain(0), f.traffic.plain(2), f.resident.plain(0))
		}
		return b.write(t)
	})
}

func (b *bench) measureIdle(ctx context.Context, all []*installation, got []idleCost) (err error) {
	const month = 30 * 24 * time.Hour
	until(ctx, time.Now().Add(b.silence()))
	before := make([]reading, len(all))
	for i, in := range all {
		if before[i], err = in.read(ctx); err != nil {
			return err
		}
	}
	until(ctx, time.Now().Add(b.idle))
	for i, in := range all {
		after, err := in.read(ctx)
		if err != nil {
			return err
		}
		memory := resident(in.pid, "VmRSS:")
		for _, child := range children(in.pid) {
			memory += resident(child, "VmRSS:")
		}
		f, took := &got[i], after.at.Sub(before[i].at)
		f.statements = append(f.statements, perSecond(after.statements-before[i].statements, took))
		f.cpu = append(f.cpu, 1000*(after.cpu-before[i].cpu).Seconds()/took.Seconds())
		f.connections = append(f.connections, float64(after.connections))
		f.traffic = append(f.traffic, perSecond(after.bytes-before[i].bytes, took)*month.Seconds()/1e9)
		f.resident = append(f.resident, float64(memory)/(1<<20))
	}
	return nil
}
