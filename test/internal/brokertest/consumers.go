package brokertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// Stream is a new, empty stream with one group of consumers, on a real server.
type Stream struct {
	Name, Addr string // Addr is the server's
	Publisher  outbox.Publisher
	Consumer   func(Settings) inbox.Consumer
	Left       func() (int, error) // counts the messages that wait or are being handled

	// FailureHoldsItsKey, CopiesHaveOneEffect and OutageInTheLog do not need the fields below.

	Held   func() int // counts the messages that consumers hold
	Server Server
	Dead   string               // the stream of the dead letters
	Refuse func() (mend func()) // makes the server take no dead letters
	Denied string               // what the server says about a wrong password
	// Resumes means that a consumer whose link was cut gets the messages on their way again, in
	// order and before ClaimTimeout.
	Resumes bool
	// Read returns the headers of the messages in a stream, and their payload as "payload". A
	// message also has the headers that say where it is, as on its dead letter. Put adds such a
	// message.
	Read func(stream string) []map[string]string
	Put  func(stream string, headers map[string]string)
}

// Settings are the settings that consumers of several brokers have.
type Settings struct {
	Addr, Password                          string // instead of the server's
	Handlers, Prefetch, MaxDeliveries       int
	ClaimTimeout, RetryInitial, StopTimeout time.Duration
	Logger                                  *slog.Logger
}

// Server is a server that can be killed and started again.
type Server interface {
	Kill()
	Run(ctx context.Context) error
}

// Consumers tests consumers that claim messages for a limited time. stream creates a stream, and
// with own a server for it.
func Consumers(t *testing.T, stream func(t testing.TB, own bool) *Stream) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *Stream){
		"dead letters":               deadLetters,
		"dead letters have no place": deadLettersHaveNoPlace,
		"a failure holds its key":    FailureHoldsItsKey,
		"snooze":                     snooze,
		"prefetch":                   prefetch,
		"a stop gives back":          stopGivesBack,
		"the link is cut":            linkCut,
		"an outage is two lines":     OutageInTheLog,
		"a wrong password":           wrongPassword,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, stream(t, false)) })
	}
	t.Run("the server is killed", func(t *testing.T) { t.Parallel(); serverKilled(t, stream(t, true)) })
	t.Run("the server is killed for good", func(t *testing.T) { t.Parallel(); serverKilledForGood(t, stream(t, true)) })
}

func (s *Stream) allHandled(t *testing.T) {
	t.Helper()
	var left int
	var err error
	defer func() {
		if t.Failed() {
			t.Logf("%d messages are left, %v", left, err)
		}
	}()
	Until(t, "all are handled", func() bool { left, err = s.Left(); return err == nil && left == 0 })
}

// keyed publishes n messages with so many keys.
func (s *Stream) keyed(t *testing.T, n, keys int) []outbox.Message {
	t.Helper()
	msgs := Orders(t, n)
	for i := range msgs {
		msgs[i].Key = fmt.Sprint("key-", i%keys)
	}
	Publish(t, s.Publisher, msgs...)
	return msgs
}

func mustStop(t *testing.T, stop func() error) {
	t.Helper()
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// Dead letters say why they failed, and can be given another chance.
func deadLetters(t *testing.T, s *Stream) {
	msgs := Orders(t, 30)
	msgs[3].Headers = map[string]string{"a": "b", "long": strings.Repeat("é", 700)}
	Publish(t, s.Publisher, msgs...)
	s.Put(s.Name, map[string]string{"postrider-id": "none", "payload": "undecodable"})
	s.Put(s.Name, map[string]string{"postrider-headers": "[]", "payload": "undecodable"})
	var log Log
	var seen Tally
	stop := Consume(t, s.Consumer(Settings{MaxDeliveries: 3, Logger: log.Logger()}), seen.Failing(msgs, "never\nat all"))
	s.allHandled(t)
	mustStop(t, stop)
	seen.Each(t, slices.Concat(msgs[:3], msgs[6:]), 1)
	for _, text := range []string{"never", "alas", "goroutine", "cannot be decoded"} {
		if !log.Has(text) {
			t.Errorf("the log does not say %q", text)
		}
	}
	dead := s.Read(s.Dead)
	if len(dead) != 5 {
		t.Fatalf("%d dead letters, want 5", len(dead))
	}
	for i, m := range s.Read(s.Name)[3:6] {
		n, text := []int{3, 1, 3}[i], []string{"never at all", "surely never", "panicked: alas"}[i]
		seen.Each(t, msgs[3+i:4+i], n)
		at := slices.IndexFunc(dead, func(l map[string]string) bool { return l["postrider-id"] == m["postrider-id"] })
		if at < 0 {
			t.Fatalf("message %d is no dead letter", 3+i)
		}
		l := dead[at]
		for name, value := range m {
			if l[name] != value {
				t.Errorf("message %d: %s is %q, and was %q", 3+i, name, l[name], value)
			}
		}
		if why := strings.ReplaceAll(l["postrider-error"], "\n", " "); !strings.Contains(why, text) || l["postrider-deliveries"] != fmt.Sprint(n) {
			t.Errorf("message %d: %v", 3+i, l)
		}
	}
	for _, l := range dead {
		if l["postrider-source"] != s.Name || l["postrider-group"] == "" {
			t.Errorf("%v does not say where it is from", l)
		}
		s.Put(s.Name, l) // as a tool does
	}
	got := make(chan outbox.Message, 3)
	Consume(t, s.Consumer(Settings{}), func(_ context.Context, m outbox.Message) error { got <- m; return nil })
	for range 3 {
		if m := <-got; m.ID == msgs[3].ID && (len(m.Headers) != 2 || m.Headers["long"] != msgs[3].Headers["long"]) {
			t.Errorf("the headers are %v", m.Headers)
		}
	}
}

// A dead letter that the server does not take is not lost, and its handler does not run again.
func deadLettersHaveNoPlace(t *testing.T, s *Stream) {
	mend := s.Refuse()
	msgs := s.keyed(t, 1, 1)
	var log Log
	var seen Tally
	Consume(t, s.Consumer(Settings{MaxDeliveries: 1, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		return errors.New("no")
	})
	Until(t, "the log says so", func() bool { return log.Has("cannot move a message to the dead letters") })
	if n, err := s.Left(); n != 1 || err != nil || !log.Has("alarm=true") {
		t.Errorf("%d messages are left, %v; %s", n, err, log.String())
	}
	mend()
	s.allHandled(t)
	if dead := s.Read(s.Dead); len(dead) != 1 || dead[0]["postrider-id"] != msgs[0].ID.String() {
		t.Errorf("the dead letters are %v", dead)
	}
	seen.Each(t, msgs, 1)
}

// FailureHoldsItsKey checks that messages of a key wait for the one of them that fails, and that
// others do not.
func FailureHoldsItsKey(t *testing.T, s *Stream) {
	msgs := s.keyed(t, 30, 3)
	var seen Tally
	release := make(chan struct{})
	Consume(t, s.Consumer(Settings{RetryInitial: 100 * time.Millisecond}), func(_ context.Context, m outbox.Message) error {
		n := seen.Note(m)
		if m.ID == msgs[0].ID {
			<-release
		}
		if n < 3 && (m.ID == msgs[0].ID || m.ID == msgs[12].ID) {
			return errors.New("not yet")
		}
		return nil
	})
	Until(t, "the other keys are done", func() bool { return seen.Distinct() == 21 })
	close(release)
	s.allHandled(t)
	seen.InOrder(t, msgs)
	if seen.Times(msgs[0]) != 3 || seen.Times(msgs[12]) != 3 {
		t.Errorf("tried %d and %d times, want 3", seen.Times(msgs[0]), seen.Times(msgs[12]))
	}
}

// A snooze waits for its delay, keeps the order of its key, and uses up no delivery.
func snooze(t *testing.T, s *Stream) {
	const delay, snoozes = 200 * time.Millisecond, 3
	msgs := s.keyed(t, 6, 2)
	var seen Tally
	began := time.Now()
	Consume(t, s.Consumer(Settings{MaxDeliveries: 2}), func(_ context.Context, m outbox.Message) error {
		if seen.Note(m) <= snoozes && m.ID == msgs[0].ID {
			return outbox.Snooze(delay, nil)
		}
		return nil
	})
	s.allHandled(t)
	seen.InOrder(t, msgs)
	if n, took := seen.Times(msgs[0]), time.Since(began); n != snoozes+1 || took < snoozes*delay {
		t.Errorf("handled %d times in %v", n, took)
	}
}

// A consumer holds no more than Prefetch messages, however many there are, and handles no more than
// Handlers of them at the same time.
func prefetch(t *testing.T, s *Stream) {
	msgs := Orders(t, 200)
	Publish(t, s.Publisher, msgs...)
	release := make(chan struct{})
	var seen Tally
	Consume(t, s.Consumer(Settings{Handlers: 3, Prefetch: 8}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	Until(t, "it has its hands full", func() bool { return s.Held() == 8 && seen.Total() == 3 })
	steady := time.NewTimer(500 * time.Millisecond)
	<-steady.C
	if n := s.Held(); n != 8 || seen.Total() != 3 {
		t.Errorf("%d are held, and %d being handled", n, seen.Total())
	}
	close(release)
	s.allHandled(t)
	seen.Each(t, msgs, 1)
}

// The messages that a stopped consumer gives back come at once, in order. Their delivery does not
// count.
func stopGivesBack(t *testing.T, s *Stream) {
	msgs := s.keyed(t, 60, 2)
	release := make(chan struct{})
	var first, second Tally
	settings := Settings{Handlers: 2, ClaimTimeout: time.Hour, MaxDeliveries: 1}
	stop := Consume(t, s.Consumer(settings), func(_ context.Context, m outbox.Message) error {
		first.Note(m)
		<-release
		return nil
	})
	Until(t, "two are being handled", func() bool { return first.Total() == 2 })
	time.AfterFunc(300*time.Millisecond, func() { close(release) })
	mustStop(t, stop)
	if first.Total() != 2 {
		t.Errorf("%d were handled, and two when the stop came", first.Total())
	}
	begun := time.Now()
	Consume(t, s.Consumer(settings), func(_ context.Context, m outbox.Message) error {
		if second.Note(m); m.ID == msgs[2].ID {
			return errors.New("once is enough")
		}
		return nil
	})
	s.allHandled(t)
	if took := time.Since(begun); took > 20*time.Second {
		t.Errorf("it took %v", took)
	}
	second.Each(t, msgs[2:], 1)
	second.InOrder(t, msgs[2:])
	if dead := s.Read(s.Dead); len(dead) != 1 || dead[0]["postrider-deliveries"] != "1" {
		t.Errorf("the dead letters are %v", dead)
	}
}

// The server is killed while handlers run, and started again. The messages that are finished
// meanwhile are acknowledged then, and not handled twice. The rest comes.
func serverKilled(t *testing.T, s *Stream) {
	msgs := Orders(t, 60)
	Publish(t, s.Publisher, msgs...)
	var seen Tally
	release := make(chan struct{})
	stop := Consume(t, s.Consumer(Settings{Handlers: 10, Prefetch: 20, ClaimTimeout: 20 * time.Second}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	Until(t, "handlers run, and more messages are held", func() bool { return seen.Total() == 10 && s.Held() == 20 })
	s.Server.Kill()
	close(release)
	Until(t, "some are finished", func() bool { return seen.Total() > 10 })
	if err := s.Server.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.allHandled(t)
	mustStop(t, stop)
	seen.Each(t, msgs, 1)
}

// The server does not come back before StopTimeout. The error says how many messages come again.
func serverKilledForGood(t *testing.T, s *Stream) {
	Publish(t, s.Publisher, Orders(t, 5)...)
	var seen Tally
	release := make(chan struct{})
	stop := Consume(t, s.Consumer(Settings{StopTimeout: 300 * time.Millisecond}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	Until(t, "all are being handled", func() bool { return seen.Total() == 5 })
	s.Server.Kill()
	close(release)
	if err := stop(); err == nil || !strings.Contains(err.Error(), "5 handled messages") || !strings.Contains(err.Error(), s.Name) {
		t.Errorf("%v", err)
	}
}

// The link is cut at any place of the server's answers, again and again. Nothing is lost.
func linkCut(t *testing.T, s *Stream) {
	rnd, way, msgs := testsize.Rand(testsize.Seed(t), "cuts"), NewProxy(t, s.Addr), s.keyed(t, 400, 7)
	claimTimeout := 2 * time.Second
	if s.Resumes {
		claimTimeout = time.Hour
	}
	var seen Tally
	stop := Consume(t, s.Consumer(Settings{Addr: way.Listen, ClaimTimeout: claimTimeout, Prefetch: 15}), seen.Handle)
	for range testsize.Pick(8, 60) {
		heal := way.Cut(5000 + rnd.IntN(10000)) // two answers or more
		before := seen.Total()
		Until(t, "it goes on for a while", func() bool { return seen.Total() > before+10 || seen.Distinct() == len(msgs) })
		heal()
	}
	s.allHandled(t)
	mustStop(t, stop)
	if n := seen.Distinct(); n != len(msgs) {
		t.Errorf("%d of %d were handled", n, len(msgs))
	}
	if s.Resumes {
		seen.FirstInOrder(t, msgs)
	}
}

// OutageInTheLog checks that an outage of the broker is two lines in the consumer's log.
func OutageInTheLog(t *testing.T, s *Stream) {
	way := NewProxy(t, s.Addr)
	var log Log
	var seen Tally
	stop := Consume(t, s.Consumer(Settings{Addr: way.Listen, Logger: log.Logger()}), seen.Handle)
	log.Outage(t, way.Stop, way.Start)
	mustStop(t, stop)
}

// A consumer that may not log in goes on trying, and can be stopped. Its log has no password.
func wrongPassword(t *testing.T, s *Stream) {
	var log Log
	stop := Consume(t, s.Consumer(Settings{Password: "s3cret", Logger: log.Logger()}), func(context.Context, outbox.Message) error { return nil })
	Until(t, "the log says so", func() bool { return log.Has(s.Denied) })
	if err := stop(); err != nil || !log.Has("alarm=true") || log.Has("s3cret") {
		t.Errorf("%v %s", err, log.String())
	}
}

// CopiesHaveOneEffect checks that the inbox lets one effect through if two consumers get copies
// of the same messages, some at the same moment. The stream has so many copies of the messages.
func CopiesHaveOneEffect(t *testing.T, s *Stream, msgs []outbox.Message, copies int) {
	store := memstore.Inbox{Store: memstore.New(memstore.Options{})}
	var deliveries, effects Tally
	once := inbox.Once(store, "fulfilment", func(_ context.Context, _ *memstore.Tx, m outbox.Message) error { effects.Note(m); return nil })
	for range 2 {
		Consume(t, s.Consumer(Settings{}), func(ctx context.Context, m outbox.Message) error {
			deliveries.Note(m)
			return once(ctx, m)
		})
	}
	s.allHandled(t)
	if n := deliveries.Total(); n != copies {
		t.Errorf("%d deliveries of %d messages", n, copies)
	}
	effects.Each(t, msgs, 1)
}

// BenchmarkConsume handles and acknowledges 5000 messages with the default settings. queue
// returns where they are published, and their consumer.
func BenchmarkConsume(b *testing.B, queue func() (outbox.Publisher, inbox.Consumer)) {
	msgs := Orders(b, 5000)
	for b.Loop() {
		b.StopTimer()
		p, c := queue()
		Publish(b, p, msgs...)
		ctx, cancel := context.WithCancel(b.Context())
		var handled atomic.Int64
		b.StartTimer()
		err := c.Consume(ctx, func(context.Context, outbox.Message) error {
			if handled.Add(1) == int64(len(msgs)) {
				cancel()
			}
			return nil
		})
		if err != nil {
			b.Error(err)
		}
		cancel()
	}
	b.ReportMetric(float64(b.N*len(msgs))/b.Elapsed().Seconds(), "messages/s")
}
