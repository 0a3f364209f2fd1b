package poll_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
)

func TestFiredTimerEndsTheIdleTime(t *testing.T) {
	t.Parallel()
	pool, _ := migrated(t, postgres.Options{Shards: 1})
	store, err := poll.New(poll.Config{Pool: pool, IdleInterval: time.Hour, IdleAfter: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	fire := func() {
		t.Helper()
		if _, err := store.Timers().Fire(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	fire()
	if !store.Idle() {
		t.Error("a pass without timers has ended the idle time")
	}
	_, err = pool.Exec(t.Context(), `SELECT postrider.schedule(topic => 'orders', payload => '{}', key => 'k', not_before => now())`)
	if err != nil {
		t.Fatal(err)
	}
	fire()
	if store.Idle() {
		t.Error("the store stays idle although a timer has fired")
	}
}
