package relay_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestNewTopicsOfARoute(t *testing.T) {
	for name, tc := range map[string]struct {
		before, after string
		log           string // empty: nothing is said
	}{
		"one more":     {"orders", "orders it's", `messages=6 topics=it's fix="to send them, unless another route already has, run: postrider replay --route r --state unrouted,skipped --topic 'it'\\''s'"`},
		"a pattern":    {"orders", "**", "messages=12 topics=\"it's, mail\""},
		"the same":     {"orders", "orders", ""},
		"fewer":        {"orders mail", "orders", ""},
		"nothing more": {"orders it's", "orders other", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, log := memstore.New(memstore.Options{}), &lines{}
				run := func(topics string) {
					route := relay.Route{Name: "r", Topics: strings.Fields(topics), Publisher: &membroker.Publisher{Broker: membroker.New()}}
					_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
					time.Sleep(5 * time.Second)
					if err := stop(); err != nil {
						t.Error(err)
					}
				}
				for _, topic := range []string{"mail", "it's", "orders"} {
					for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
						enqueue(t, store, outbox.Message{Topic: topic, Key: key})
					}
				}
				run(tc.before)
				run(tc.after)
				said := log.with("new topics")
				if tc.log == "" && len(said) > 0 || tc.log != "" && (len(said) != 1 || !strings.Contains(said[0], tc.log)) {
					t.Errorf("it says %q, want %q", said, tc.log)
				}
			})
		})
	}
}
