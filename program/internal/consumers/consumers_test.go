package consumers

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// test/program/dashboard has the tests with real databases and inboxes.

const last = 1_000_000

var now = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // where fake time begins

// message n was enqueued last-n seconds ago. Every tenth has the topic rare.
func message(n int64) admin.Item {
	m := admin.Item{Topic: "common", CreatedAt: now.Add(time.Duration(n-last) * time.Second)}
	if m.Seq = n; n%10 == 0 {
		m.Topic = "rare"
	}
	binary.BigEndian.PutUint64(m.ID[:], uint64(n))
	return m
}

// world is a route that has sent a million messages, and an inbox.
type world struct {
	admin.Reader
	deleted int64 // up to this number
	erased  int64 // likewise
	has     func(n int64) bool
	traffic []admin.RelayTraffic
	err     error
	scans   int
}

func (w *world) Status(context.Context, admin.StatusOptions) (admin.Status, error) {
	return admin.Status{At: now, Routes: []admin.RouteStatus{{Name: "r", Traffic: w.traffic, Shards: []admin.ShardStatus{{Position: last}}}}}, nil
}

func (w *world) Scan(_ context.Context, s admin.Scan) (found admin.Window, _ error) {
	w.scans++
	for n := max(s.After, w.deleted) + 1; n <= s.UpTo; n++ {
		m := message(n)
		if n <= w.erased {
			m.Expires = stored.ErasedExpires
		}
		found.Items = append(found.Items, m)
	}
	return found, nil
}

func (w *world) handled(_ context.Context, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	if w.err != nil {
		return nil, w.err
	}
	handled := map[uuid.UUID]time.Time{}
	for _, id := range ids {
		if w.has(int64(binary.BigEndian.Uint64(id[:]))) {
			handled[id] = time.Time{}
		}
	}
	return handled, nil
}

func (*world) close() {}

func (w *world) watch(c config.Consumer) *Watch {
	if c.Name = "billing"; c.Topics == nil {
		c.Topics = []string{"**"}
	}
	if c.InboxRetention == 0 {
		c.InboxRetention = relay.Keep
	}
	set := New([]config.Route{{Name: "r", Consumers: []config.Consumer{c}}})
	set.all[0].inbox = w
	return set.Watch(w, slog.New(slog.DiscardHandler))
}

func upTo(end int64) func(int64) bool { return func(n int64) bool { return n <= end } }

func TestDelayIsTheAgeOfTheOldestLackingMessage(t *testing.T) {
	ignoresCommon := []admin.RelayTraffic{{Calls: &storage.Calls{}, Events: &contract.Events{Ignored: []contract.Event{{Topic: "common"}}}}}
	for name, c := range map[string]struct {
		world
		config.Consumer
		oldest int64 // 0: none
		scans  int
	}{
		"keeps up":                  {world: world{has: upTo(last)}, scans: 1},
		"a little behind":           {world: world{has: upTo(last - 3)}, oldest: last - 2, scans: 2},
		"far behind":                {world: world{has: upTo(123_456)}, oldest: 123_457, scans: 35},
		"never ran":                 {world: world{has: upTo(0)}, oldest: 1, scans: 35},
		"old ones deleted":          {world: world{has: upTo(0), deleted: 700_000}, oldest: 700_001, scans: 35},
		"old ones erased":           {world: world{has: upTo(0), erased: 700_000}, oldest: 700_001, scans: 35},
		"a stuck partition":         {world: world{has: func(n int64) bool { return n < 900_000 || n%8 != 0 }}, oldest: 900_000, scans: 35},
		"takes one topic":           {world: world{has: func(n int64) bool { return n%10 == 0 }}, Consumer: config.Consumer{Topics: []string{"rare"}}, scans: 1},
		"ignores a type":            {world: world{has: func(n int64) bool { return n%10 == 0 }, traffic: ignoresCommon}, scans: 1},
		"lists its type as ignored": {world: world{has: upTo(0)}, Consumer: config.Consumer{Ignore: []string{""}}, scans: 35},
		"began later":               {world: world{has: func(n int64) bool { return n >= last-5 }}, Consumer: config.Consumer{Since: now.Add(-5 * time.Second)}, scans: 1},
		"may have forgotten":        {world: world{has: upTo(0)}, Consumer: config.Consumer{InboxRetention: time.Hour}, oldest: last - 3599, scans: 35},
	} {
		w := c.watch(c.Consumer)
		got, err := w.measure(w.all[0])
		var want overview.Delay
		if c.oldest > 0 {
			want = overview.Delay{Oldest: message(c.oldest).Place.String(), Age: time.Duration(last-c.oldest) * time.Second}
		}
		if err != nil || got != want || c.world.scans > c.scans {
			t.Errorf("%s: %+v after %d scans, want %+v: %v", name, got, c.world.scans, want, err)
		}
	}
}

func TestDelaysAreMeasuredOnlyOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := &world{has: upTo(last)}
		w := in.watch(config.Consumer{})
		ask := func() overview.Delay { defer synctest.Wait(); return w.Delays()[0] }
		if first, second, _ := ask(), ask(), ask(); first.Measured || !second.Measured || in.scans != 1 {
			t.Errorf("%+v, then %+v, with %d scans", first, second, in.scans)
		}
		in.err = errors.New("refused")
		time.Sleep(staleAfter)
		if first, second := ask(), ask(); first.Measured || second.Error != "refused" {
			t.Errorf("after a long time: %+v, then %+v", first, second)
		}
		in.err = nil
		time.Sleep(minRest)
		if ask(); ask().Error != "" {
			t.Error("the error stays")
		}
	})
}

func TestHandlingOfOneMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, c := range map[string]struct {
			world
			config.Consumer
		}{
			"handled by billing":                              {world{has: upTo(last)}, config.Consumer{Topics: []string{"other"}}},
			"not handled by billing yet":                      {world{has: upTo(0)}, config.Consumer{}},
			`not meant for billing: its topics are ["other"]`: {world{has: upTo(0)}, config.Consumer{Topics: []string{"other"}}},
			`not meant for billing: it ignores the type ""`:   {world{has: upTo(0)}, config.Consumer{Ignore: []string{""}}},
			"unknown whether billing has handled it: refused": {world{err: errors.New("refused")}, config.Consumer{}},

			"not meant for billing: it began later, at 2000-01-01T00:00:00Z": {world{has: upTo(0)}, config.Consumer{Since: now}},

			"unknown whether billing has handled it: the message is older than inbox_retention, so the inbox may have forgotten it": {world{has: upTo(0)}, config.Consumer{InboxRetention: time.Hour}},
		} {
			m := message(1)
			if got := c.watch(c.Consumer).Handling(t.Context(), "r", "billing", &outbox.Message{ID: m.ID, Topic: m.Topic, CreatedAt: m.CreatedAt}).Text(nil); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
