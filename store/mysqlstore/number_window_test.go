package mysqlstore

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
)

// skipArrivals draws so many arrivals that all earlier ones can leave the window.
func (r *numberRig) skipArrivals() {
	run, _ := r.session()
	run(producerLevels[0], "BEGIN", putMany(2*counterMargin, 1), "ROLLBACK")
}

func (r *numberRig) narrow() {
	r.t.Helper()
	r.skipArrivals()
	if r.must(r.survey(r.ctx)); r.window.Load() == nil {
		r.t.Fatal("the survey has made no window")
	}
}

func TestWindowKeepsRowsThatMayStillAppear(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		open, _ := r.session()
		var want []string
		for _, size := range []int{1, maxSingles, maxSingles + 2} {
			late := slices.Repeat([]string{"late"}, size)
			open(producerLevels[0], "BEGIN", put(late...))
			r.narrow()
			r.narrow()
			open("COMMIT", "BEGIN", "DELETE FROM postrider_outbox")
			r.narrow()
			open("ROLLBACK")
			run(put("next"))
			want = append(append(want, late...), "next")
			r.equal(r.numbered(0), want...)
		}
		if r.narrow(); len(r.window.Load().singles) > 0 {
			t.Errorf("the window keeps moved rows: %+v", r.window.Load())
		}
	})
}

// The relay has only its role's privileges, and the INSERT is another user's.
func TestWindowWaitsForARunningInsert(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		config := r.config.Clone()
		config.User, config.Passwd = "window_"+config.DBName, ""
		user := "'" + config.User + "'@'127.0.0.1'"
		run("CREATE USER "+user, "GRANT SELECT ON postrider_meta TO "+user, "GRANT SELECT ON postrider_outbox TO "+user, "DO GET_LOCK(database(), 60)")
		limited := r.open(config).sequencer
		inserted := make(chan error, 1)
		go func() {
			_, err := r.app.Exec("INSERT INTO postrider_outbox (topic, payload) VALUES ('t', '0'), ('t', GET_LOCK(database(), 600))")
			inserted <- err
		}()
		if !eventually(func() bool {
			return len(r.column("SELECT id FROM information_schema.processlist WHERE db = database() AND state = 'User lock'")) > 0
		}) {
			t.Fatal("the INSERT has not begun")
		}
		r.skipArrivals()
		if r.must(limited.survey(r.ctx)); limited.window.Load() != nil {
			t.Fatalf("the window is %+v, although arrival 2 has no row yet", limited.window.Load())
		}
		run("DO RELEASE_LOCK(database())")
		r.must(<-inserted)
		r.must(limited.survey(r.ctx))
		if w := limited.window.Load(); w == nil || !slices.Equal(w.singles, []int64{1, 2}) {
			t.Fatalf("the window is %+v, want one with the arrivals 1 and 2", w)
		}
	})
}

func TestWindowEndsWhenArrivalsCanRepeat(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newNumberRig(t, mysqltest.Database(t, f), 1)
		run, _ := r.session()
		r.narrow()
		run("TRUNCATE postrider_outbox", put("a"))
		r.equal(r.numbered(0), "a")

		const low = "INSERT INTO postrider_outbox (arrival, topic, payload) VALUES (1, 't', '')"
		r.narrow()
		r.window.Load().origin++ // as after a failover
		run(low)
		r.moves(1, 2)

		r.narrow()
		run(low)
		eventually(func() bool {
			(&surveyor{sequencer: r.sequencer}).step(r.ctx, 0)
			return r.window.Load() == nil
		})
		r.moves(1, 3)
	})
}
