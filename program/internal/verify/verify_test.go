package verify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// world has a relay, a broker that refuses the type "bad", and an inbox that the test fills.
type world struct {
	t     *testing.T
	store *memstore.Store
	admin *admin.Admin
	check Check
	stop  func()

	mu        sync.Mutex
	published []uuid.UUID
	handledAt map[uuid.UUID]time.Time // a time in the future is when the consumer will handle it
	broken    error
}

func inWorld(t *testing.T, retention time.Duration, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, store: memstore.New(memstore.Options{}), handledAt: map[uuid.UUID]time.Time{}}
		store := memstore.NewAdmin(w.store)
		w.admin = admin.New(store)
		w.check = Check{
			Store: store, Inbox: w, Route: "shop", Consumer: "billing", Grace: time.Minute, MaxWait: 10 * time.Minute, Limit: 50,
			Takes: func(string) bool { return true }, Progress: func(string, ...any) {},
		}
		w.start(retention, "orders", "refunds")
		defer func() { w.stop() }()
		test(w)
	})
}

func (w *world) start(retention time.Duration, topics ...string) {
	r, err := relay.New(relay.Config{Store: w.store, Logger: slog.New(slog.DiscardHandler),
		Routes: []relay.Route{{Name: "shop", Topics: topics, Publisher: w, InboxRetention: retention}}})
	w.must(err)
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) })
	w.stop = func() { cancel(); running.Wait() }
	w.settle()
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// settle gives the relay time to send, and to save the outcomes.
func (w *world) settle() { time.Sleep(5 * time.Second) }

func (w *world) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if m.Type == "bad" {
			results[i].Err = outbox.Permanent(errors.New("refused"))
		} else {
			w.published = append(w.published, m.ID)
		}
	}
	return results
}

func (w *world) Handled(_ context.Context, _ string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	handled := map[uuid.UUID]time.Time{}
	for _, id := range ids {
		if at, ok := w.handledAt[id]; ok && !at.After(time.Now()) {
			handled[id] = at
		}
	}
	return handled, w.broken
}

// send enqueues n messages like m, each with its own key.
func (w *world) send(n int, m outbox.Message) (ids []uuid.UUID) {
	tx := w.store.Begin()
	for i := range n {
		m.ID, m.Key, m.Payload = uuid.New(), strconv.Itoa(i), []byte("{}")
		w.must(outbox.NewWriter(w.store).Enqueue(w.t.Context(), tx, m))
		ids = append(ids, m.ID)
	}
	w.must(tx.Commit())
	w.settle()
	return ids
}

// handle lets the consumer handle the messages, each after a pause.
func (w *world) handle(pause time.Duration, ids []uuid.UUID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, id := range ids {
		w.handledAt[id] = time.Now().Add(time.Duration(i+1) * pause)
	}
}

func (w *world) act(action admin.Action, ids ...uuid.UUID) {
	result, err := w.admin.Act(w.t.Context(), admin.Request{Action: action, Filter: admin.Filter{IDs: ids}})
	if err != nil || result.Changed != int64(len(ids)) {
		w.t.Errorf("%s: %+v, %v", action, result, err)
	}
}

type counts struct{ handled, missing, notSent, unknown, undecided int }

func (w *world) compare(want counts) *Run {
	w.t.Helper()
	r, err := Compare(w.t.Context(), w.check)
	w.must(err)
	got := counts{r.Handled, r.Missing, r.NotSent, r.Unknown, r.Undecided}
	if got != want || r.Compared != r.Handled+r.Missing+r.Ignored+r.NotSent+r.Unknown+r.Undecided {
		w.t.Fatalf("of %d: %+v, want %+v", r.Compared, got, want)
	}
	return r
}

func same(a, b []uuid.UUID) bool {
	return slices.Equal(slices.Sorted(slices.Values(uuid.UUIDs(a).Strings())), slices.Sorted(slices.Values(uuid.UUIDs(b).Strings())))
}

var order, refund = outbox.Message{Topic: "orders"}, outbox.Message{Topic: "refunds"}

func TestTypesThatAConsumerIgnoresAreNotMissing(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(3, outbox.Message{Topic: "orders", Type: "viewed"})
		w.send(2, order)
		w.check.Ignores = []string{"viewed"}
		if r := w.compare(counts{missing: 2}); r.Ignored != 3 {
			w.t.Errorf("%d are ignored", r.Ignored)
		}
	})
}

func TestExactlyTheLostAreNamedAndReplayed(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		orders := w.send(5*page, order)
		w.handle(0, orders[10:len(orders)-2])
		lost := slices.Concat(orders[:10], orders[len(orders)-2:], w.send(3, refund))
		time.Sleep(time.Hour)
		lost = append(lost, w.send(2, order)...)
		began := time.Now()
		r := w.compare(counts{handled: 5*page - 12, missing: 17})
		if took := time.Since(began); took != w.check.Grace {
			w.t.Errorf("it waited %v", took)
		}
		var named []uuid.UUID
		for _, m := range r.Messages {
			named = append(named, m.ID)
		}
		groups := ""
		for _, g := range r.Groups {
			groups += fmt.Sprintf("%d %s, ", g.Count, g.Topic)
		}
		if !same(named, lost) || groups != "12 orders, 3 refunds, 2 orders, " {
			w.t.Errorf("it names %v in the groups %s", named, groups)
		}

		w.check.Limit = 4
		r = w.compare(counts{handled: 5*page - 12, missing: 17})
		done, err := r.Replay(w.t.Context(), "anna", "")
		w.must(err)
		w.settle()
		w.stop()
		if again := w.published[5*page+5:]; len(r.Messages) != 4 || done.Changed != 17 || !same(again, lost) {
			w.t.Errorf("%d named, %+v, sent again: %v", len(r.Messages), done, again)
		}
		if audit, _ := w.admin.Audit(w.t.Context(), 0, 0); len(audit) != 1 || audit[0].Count != 17 || audit[0].ID != done.AuditID || audit[0].By != "anna" {
			w.t.Errorf("audit: %+v", audit)
		}
	})
}

func TestASlowConsumerIsNoLoss(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.handle(50*time.Second, w.send(8, order))
		w.compare(counts{handled: 8})

		w.handle(50*time.Second, w.send(9, order)[1:])
		w.compare(counts{handled: 16, missing: 1})

		w.check.Since = time.Now()
		w.handle(50*time.Second, w.send(100, order))
		r, err := Compare(w.t.Context(), w.check)
		if w.must(err); r.Missing > 0 || !r.Behind || r.Undecided < 80 || r.Handled+r.Undecided != 100 {
			w.t.Errorf("%+v", r.Report)
		}
		if done, err := r.Replay(w.t.Context(), "anna", ""); err != nil || done.Changed > 0 {
			w.t.Errorf("%+v, %v", done, err)
		}
	})
}

func TestAHealthyConsumerNeedsNoGrace(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.handle(time.Millisecond, w.send(100, order))
		began := time.Now()
		if w.compare(counts{handled: 100}); time.Since(began) > time.Second {
			w.t.Errorf("it waited %v", time.Since(began))
		}
	})
}

func TestOnlyTheConsumersTopicsAndTimesCount(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(1, order)
		w.check.Since = time.Now()
		w.send(2, order)
		w.send(4, refund)
		w.send(8, outbox.Message{Topic: "of.no.route"})
		w.check.Until = time.Now()
		w.send(16, order)
		w.compare(counts{missing: 6})
		w.check.Takes = func(topic string) bool { return topic == "orders" }
		w.compare(counts{missing: 2})
	})
}

func TestWhatWasNotSentIsNotMissing(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.act(admin.Discard, w.send(2, outbox.Message{Topic: "orders", Type: "bad"})[0])
		w.send(1, outbox.Message{Topic: "orders", NotBefore: time.Now().Add(time.Hour)})
		w.stop()
		w.send(1, outbox.Message{Topic: "orders", Expires: time.Now().Add(time.Second)})
		w.compare(counts{notSent: 4})
		w.start(0, "orders", "refunds")
		w.compare(counts{notSent: 4}) // the pending message has expired
	})
}

func TestAMessageThatChangesDuringTheGraceIsNotMissing(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		ids := w.send(3, order)
		w.stop()
		time.AfterFunc(time.Second, func() { w.act(admin.Replay, ids[:2]...); w.act(admin.Discard, ids[0]) })
		w.compare(counts{missing: 1, notSent: 2})
	})
}

func TestWhatTheInboxMayHaveForgottenIsUnknown(t *testing.T) {
	inWorld(t, time.Hour, func(w *world) {
		w.handle(0, w.send(3, order)[:1])
		time.Sleep(10 * time.Minute)
		w.send(4, order) // they get too old during the grace period
		time.Sleep(30 * time.Minute)
		w.send(8, order)
		time.Sleep(29*time.Minute + 30*time.Second)
		r := w.compare(counts{handled: 1, unknown: 6, missing: 8})

		time.Sleep(time.Hour) // the operator takes long to answer
		if done, err := r.Replay(w.t.Context(), "anna", ""); err != nil || done != (Replayed{Forgotten: 8}) {
			w.t.Errorf("%+v, %v", done, err)
		}
	})
}

// The route's other consumers would handle a replayed message twice.
func TestAnInboxThatRemembersLongerAllowsNoReplay(t *testing.T) {
	inWorld(t, time.Nanosecond, func(w *world) {
		w.send(2, order)
		w.compare(counts{unknown: 2})
		w.check.Remembers = Forever
		if done, err := w.compare(counts{missing: 2}).Replay(w.t.Context(), "anna", ""); err != nil || done != (Replayed{Forgotten: 2}) {
			w.t.Errorf("%+v, %v", done, err)
		}
	})
}

func TestOlderMessagesOfANewTopicAreNotSent(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(20, outbox.Message{Topic: "returns"})
		w.handle(0, w.send(20, order))
		w.stop()
		w.start(0, "orders", "returns")
		w.compare(counts{handled: 20, notSent: 20})
	})
}

func TestSuspectsAndGroupsAreBounded(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(30, order)
		w.check.maxSuspects = 20
		if r := w.compare(counts{missing: 20, undecided: 10}); !r.Full {
			w.t.Error("the report does not say why")
		}
	})
	var r Report
	for i := range maxGroups + 5 {
		r.miss(&admin.Item{Topic: strconv.Itoa(i)}, 1)
	}
	if rest := r.Groups[len(r.Groups)-1]; len(r.Groups) != maxGroups+1 || rest.Topic != "" || rest.Count != 5 {
		t.Errorf("%d groups, the last is %+v", len(r.Groups), rest)
	}
}

func TestAnInboxThatFailsGivesNoVerdict(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(1, order)
		away := errors.New("away")
		time.AfterFunc(10*time.Second, func() { w.mu.Lock(); defer w.mu.Unlock(); w.broken = away })
		if _, err := Compare(w.t.Context(), w.check); !errors.Is(err, away) {
			w.t.Error(err)
		}
	})
}

// erasedStore shows each message as an erased one. The store in memory cannot erase.
type erasedStore struct{ admin.Store }

func (s erasedStore) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	w, err := s.Store.Scan(ctx, scan)
	for i := range w.Items {
		w.Items[i].Expires = stored.ErasedExpires
	}
	return w, err
}

// Nothing can send an erased message again, so --check would fail until retention deletes it.
func TestErasedMessageIsNotMissing(t *testing.T) {
	inWorld(t, relay.Keep, func(w *world) {
		w.handle(0, w.send(3, outbox.Message{Topic: "orders"})[:1])
		w.check.Store = erasedStore{w.check.Store}
		w.compare(counts{handled: 1, unknown: 2})
	})
}

func TestAnInboxThatIsReplacedGivesNoVerdict(t *testing.T) {
	for retention, want := range map[time.Duration]error{0: errInboxChanged, 10 * time.Second: nil} {
		inWorld(t, retention, func(w *world) {
			w.handle(0, w.send(10, order)[1:])
			time.AfterFunc(10*time.Second, func() { w.mu.Lock(); defer w.mu.Unlock(); clear(w.handledAt) })
			if _, err := Compare(w.t.Context(), w.check); !errors.Is(err, want) {
				w.t.Errorf("with a retention of %v: %v", retention, err)
			}
		})
	}
}

func TestTheOldestMissingMessagesAreNamed(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		oldest := w.send(8, order)
		w.send(100, order)
		w.check.Limit = len(oldest)
		named := w.compare(counts{missing: 108}).Messages
		if len(named) != len(oldest) || slices.ContainsFunc(named, func(m Message) bool { return !slices.Contains(oldest, m.ID) }) {
			w.t.Errorf("%+v", named)
		}
	})
}
