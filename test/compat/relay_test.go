package compat

import (
	"context"
	"log/slog"
	"testing"

	"github.com/postrider/postrider/relay"
)

// newRelay completes the configuration of a relay that logs and deletes nothing.
func newRelay(t *testing.T, db string, c relay.Config) *relay.Relay {
	t.Helper()
	c.Store, c.Logger, c.Retention = openStore(t, db), slog.New(slog.DiscardHandler), relay.Retention{Sent: relay.Keep, Failed: relay.Keep}
	r, err := relay.New(c)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// runOnce runs such a relay until it has sent all that is due.
func runOnce(t *testing.T, db string, c relay.Config) {
	t.Helper()
	if _, err := newRelay(t, db, c).RunOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// startRelay runs a relay that deletes nothing, until stop is called or the test ends.
func startRelay(t *testing.T, db string, routes ...relay.Route) (stop func()) {
	t.Helper()
	r := newRelay(t, db, relay.Config{Routes: routes})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := r.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return stop
}
