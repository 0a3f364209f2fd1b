package relay_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

func TestRelayWithoutAShardSaysSoOnceButNotInARollingDeploy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{Shards: 1}), &lines{}
		join := func(owner string) (stop func() error) {
			logger := slog.New(slog.NewTextHandler(log, nil)).With("who", owner)
			routes := []relay.Route{orders(&membroker.Publisher{Broker: membroker.New()})}
			_, stop = start(t, relay.Config{Store: store, Owner: owner, Routes: routes, Logger: logger})
			synctest.Wait()
			return stop
		}
		stopOld, stopNew := join("old"), join("new")
		time.Sleep(45 * time.Second)
		if err := stopOld(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if said := log.with("shards limit"); len(said) > 0 {
			t.Errorf("in a rolling deploy: %q", said)
		}

		stopSpare := join("spare")
		time.Sleep(5 * time.Minute)
		said := log.with("shards limit the workers")
		if len(said) != 1 || !strings.Contains(said[0], "who=spare route=orders workers=2 shards=1") || len(log.with("level=WARN")) > 0 {
			t.Errorf("the log: %q", log.with(""))
		}
		for _, stop := range []func() error{stopSpare, stopNew} {
			if err := stop(); err != nil {
				t.Error(err)
			}
		}
	})
}
