package poll_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// A database moves to another server by logical replication. While messages can
// still come from the old server, no relay reads on the new one, and status says
// why. Afterwards all of them arrive, those that came last too.
func TestASubscriptionWritesToTheLog(t *testing.T) {
	testsize.Slow(t)
	o := newOutboxRig(t, openPool(t), "postrider", 1, "route")
	old := newOutboxRig(t, openPool(t), "postrider", 1)
	name := o.pool.Config().ConnConfig.Database
	connection, _, _ := strings.Cut(old.pool.Config().ConnString(), "&pool_max_conns")
	old.exec(`CREATE PUBLICATION everything FOR TABLE {s}.log_0`)
	dropSlot := `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '` + name + `'`
	t.Cleanup(func() { // if the test has failed in between
		_ = unsubscribe(o.pool, name)
		_, _ = old.pool.Exec(context.Background(), dropSlot)
	})
	subscribe := func() (end func()) {
		t.Helper()
		old.exec(`SELECT pg_create_logical_replication_slot('` + name + `', 'pgoutput')`)
		o.exec(`CREATE SUBSCRIPTION ` + name + ` CONNECTION '` + connection + `' PUBLICATION everything WITH (create_slot = false, copy_data = false)`)
		return func() {
			t.Helper()
			if err := unsubscribe(o.pool, name); err != nil {
				t.Fatal(err)
			}
			old.awaitLong("the slot is free", func() bool {
				return old.count(`SELECT count(*) FROM pg_replication_slots WHERE slot_name = '`+name+`' AND active`) == 0
			})
			old.exec(dropSlot)
		}
	}
	const says = "writes to"
	said := func() int { return strings.Count(o.log.String(), says) }

	end := subscribe()
	o.exec(`SELECT setval('{s}.log_0_seq', 1000)`) // ahead of the old server's
	load := o.startLoad(2)
	_, stop := o.startRelay(func(r *relay.Route) { r.Publisher = load })
	o.awaitLong("the new relay says it", func() bool { return said() > 0 })
	if text := o.status(); !strings.Contains(text, says) || !strings.Contains(text, "REFRESH PUBLICATION") {
		t.Errorf("status says %s", text)
	}
	load.awaitMore(20)
	for range 20 {
		id := uuid.New()
		if _, err := old.pool.Exec(t.Context(), old.sql(`SELECT {s}.enqueue('t', '', key => 'old', id => $1)`), id); err != nil {
			t.Fatal(err)
		}
		load.expect("old", id)
	}
	o.awaitLong("the old server's messages have come", func() bool { return o.count(`SELECT count(*) FROM {s}.log_0 WHERE key = 'old'`) == 20 })
	if n := load.arrived(); n > 0 {
		t.Errorf("%d messages were published while more could come from the old server", n)
	}
	end()
	o.awaitLong("everything arrives", func() bool { return load.arrived() > 20 && load.missing() < 20 })

	before := said()
	end = subscribe()
	o.awaitLong("the relay at work says it", func() bool { return said() > before })
	old.exec(`ALTER PUBLICATION everything DROP TABLE {s}.log_0`)
	o.mend(says)
	end()
	load.awaitMore(20)
	load.stop()
	o.awaitLong("everything arrives", func() bool { return load.missing() == 0 })
	load.checkOrder()
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// unsubscribe leaves the slot: it belongs to the other database.
func unsubscribe(pool *pgxpool.Pool, name string) error {
	for _, sql := range []string{` DISABLE`, ` SET (slot_name = NONE)`} {
		if _, err := pool.Exec(context.Background(), `ALTER SUBSCRIPTION `+name+sql); err != nil {
			return err
		}
	}
	_, err := pool.Exec(context.Background(), `DROP SUBSCRIPTION `+name)
	return err
}
