package frozen

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/database"
	"github.com/postrider/postrider/examples/orders/inboxdb"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/programs"
)

// The first host accepts connections and never answers. All programs wait for it at the same time.
func TestEachHostHasItsOwnTimeLimit(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	silent := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer silent.Close()
	prepare := func() (r *rig, both string) {
		r = newRig(t, server)
		r.run("migrate up --shards 1")
		return r, dbgate.At(t, with(t, r.url, "target_session_attrs", "read-write"), silent.Addr().String()+","+must(url.Parse(r.url))(t).Host)
	}
	r, both := prepare()
	commands := map[string]*programs.Process{
		"status": r.command(both, "status"), "doctor": r.command(both, "doctor"), "direct_database": r.command(r.url, "migrate up --direct-database "+both),
	}
	polling, db := prepare()
	polling.relay(db, "--source", "poll")
	streaming, db := prepare()
	streaming.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0 WITH (publish = 'insert')`)
	streaming.relay(streaming.url, "--direct-database", db)
	fleet, db := prepare()
	programs.Start(t, r.env, programs.Postrider, "relay", "--http", "off", "--config",
		r.file("fleet.yaml", fmt.Sprintf(`{databases: {a: %q}, home_database: a, routes: [{name: main, topics: ["**"], to: %q}]}`, db, fleet.to)))

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // less than pgx's own limit for a host
	defer cancel()
	var orders sync.WaitGroup
	defer orders.Wait()
	where := must(config.ParseDatabase(both))(t)
	closes := func(db interface{ Close() error }, err error) {
		if err == nil {
			err = db.Close()
		}
		if err != nil {
			t.Error("the order system:", err)
		}
	}
	orders.Go(func() { closes(database.Open(ctx, where, "")) })
	orders.Go(func() { closes(inboxdb.Open(ctx, where, inboxdb.Options{})) })

	for name, p := range commands {
		if code := p.Code(); code != 0 {
			t.Errorf("%s: exit code %d", name, code)
		}
	}
	polling.flows()
	fleet.await(`EXISTS (SELECT FROM postrider.fleet)`)
	fleet.flows()
	streaming.await(`EXISTS (SELECT FROM pg_replication_slots WHERE active AND database = current_database())`)
}
