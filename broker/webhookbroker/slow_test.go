package webhookbroker

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// receiver answers over pipes, so that its tests can use fake time.
type receiver struct {
	answer func(payload string) string // the status, and headers after it

	mu         sync.Mutex
	requests   map[string]int // by id
	accepted   int
	refused    int
	open, most int       // requests at a time
	last       time.Time // when it accepted the last message
}

func (r *receiver) serve(conn net.Conn) {
	defer conn.Close()
	for in := bufio.NewReader(conn); ; {
		request, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		payload, _ := io.ReadAll(request.Body)
		r.mu.Lock()
		r.requests[request.Header.Get("webhook-id")]++
		r.open++
		r.most = max(r.most, r.open)
		r.mu.Unlock()
		answer := r.answer(string(payload))
		r.mu.Lock()
		if r.open--; answer == "204" {
			r.accepted, r.last = r.accepted+1, time.Now()
		} else {
			r.refused++
		}
		r.mu.Unlock()
		fmt.Fprintf(conn, "HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n", answer)
	}
}

func (r *receiver) publisher(t *testing.T, rest string) *Publisher {
	p, err := NewPublisher(PublisherConfig{URL: "http://receiver.test/" + rest, Unsigned: true})
	if err != nil {
		t.Fatal(err)
	}
	r.requests = map[string]int{}
	p.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go r.serve(theirs)
		return ours, nil
	}
	t.Cleanup(func() { _ = p.Close() })
	return p
}

// drain lets a relay with default settings send a backlog, until the receiver has accepted want
// messages. Each message has its own key, and its number as its payload.
func (r *receiver) drain(t *testing.T, rest string, backlog, want int) (took time.Duration, log string) {
	store := memstore.New(memstore.Options{})
	tx := store.Begin()
	for i := range backlog {
		m := outbox.Message{Topic: "orders", Type: fmt.Sprint(i % 20), Key: fmt.Sprint(i), Payload: fmt.Append(nil, i)}
		if err := outbox.NewWriter(store).Enqueue(t.Context(), tx, m); err != nil {
			t.Fatal(err)
		}
	}
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	rel, err := relay.New(relay.Config{
		Store: store, Logger: slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn})),
		Routes: []relay.Route{{Name: "hook", Topics: []string{"**"}, Publisher: r.publisher(t, rest)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	began := time.Now()
	go func() {
		defer stop()
		for done := false; !done && time.Since(began) < 10*time.Minute; {
			time.Sleep(time.Second)
			r.mu.Lock()
			done = r.accepted >= want
			r.mu.Unlock()
		}
	}()
	if err := rel.Run(ctx); err != nil {
		t.Error(err)
	}
	time.Sleep(time.Minute) // for requests that the relay has given up
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.accepted != want || len(r.requests) != backlog {
		t.Errorf("the receiver got %d of %d messages, and accepted %d requests, want %d", len(r.requests), backlog, r.accepted, want)
	}
	return r.last.Sub(began), logged.String()
}

// A slow receiver gets each message once, keeps all its places busy, and causes no warning.
func TestSlowReceiver(t *testing.T) {
	for _, c := range []struct {
		takes  time.Duration
		rest   string
		places int
	}{
		{200 * time.Millisecond, "", 16},
		{time.Second, "", 16},
		{3 * time.Second, "", 16},
		{10 * time.Second, "#timeout=30s", 16},
		{20 * time.Second, "#timeout=30s", 16},
		{time.Second, "#max_calls=40", 40},
		{time.Second, "{type}", 20 * 16},
	} {
		t.Run(fmt.Sprint(c.takes, c.rest), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const backlog = 320
				r := &receiver{answer: func(string) string { time.Sleep(c.takes); return "204" }}
				took, log := r.drain(t, c.rest, backlog, backlog)
				part := float64(backlog*c.takes) / float64(c.places) / float64(took)
				t.Logf("%.2f of the rate that the places allow", part)
				if part < 0.9 || r.most != c.places || log != "" {
					t.Errorf("it took %v, with at most %d requests at a time; the log:\n%s", took, r.most, log)
				}
			})
		})
	}
}

// The relay slows down to what the receiver allows, and speeds up when the limit is gone.
func TestReceiverWithARateLimit(t *testing.T) {
	bucket := func(perSecond rate.Limit, burst int) func() func() bool {
		return func() func() bool { return rate.NewLimiter(perSecond, burst).Allow }
	}
	for name, c := range map[string]struct {
		limit  func() (allow func() bool)
		within time.Duration
	}{
		"20 a second, in bursts": {bucket(20, 20), 35 * time.Second},
		"20 a second, evenly":    {bucket(20, 1), 45 * time.Second},
		"2 a second":             {bucket(2, 2), 400 * time.Second},
		"20 in each second": {func() func() bool {
			second, n := int64(0), 0
			return func() bool {
				if now := time.Now().Unix(); now != second {
					second, n = now, 0
				}
				n++
				return n <= 20
			}
		}, 40 * time.Second},
		"one refusal": {func() func() bool {
			n := 0
			return func() bool { n++; return n > 1 }
		}, 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				allow := c.limit()
				r := &receiver{answer: func(string) string {
					time.Sleep(5 * time.Millisecond)
					mu.Lock()
					defer mu.Unlock()
					if !allow() {
						return "429"
					}
					return "204"
				}}
				took, log := r.drain(t, "", 500, 500)
				t.Logf("%d refused requests in %v, %d lines in the log", r.refused, took, strings.Count(log, "\n"))
				if r.refused >= 200 || took > c.within {
					t.Errorf("want fewer than 200, within %v", c.within)
				}
				if n := strings.Count(log, "\n"); n == 0 || n > 1+int(took/time.Minute) || strings.Contains(log, "unavailable") {
					t.Errorf("want a line about the rate limit, at most once a minute:\n%s", log)
				}
			})
		})
	}
}

// After the answer 101, the transport hands the connection over, and no context ends a read of it.
func TestAnswerThatSwitchesProtocols(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{answer: func(string) string { return "101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket" }}
		began := time.Now()
		err := r.publisher(t, "").Publish(t.Context(), []outbox.Message{{Topic: "orders"}})[0].Err
		if err == nil || !strings.Contains(err.Error(), "answered 101") || time.Since(began) > defaultTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestTimeoutNamesItsSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{answer: func(string) string { time.Sleep(time.Minute); return "204" }}
		p := r.publisher(t, "#timeout=3s")
		for callersLimit, named := range map[time.Duration]bool{time.Second: false, time.Hour: true} {
			ctx, cancel := context.WithTimeout(t.Context(), callersLimit)
			err := p.Publish(ctx, []outbox.Message{{Topic: "orders"}})[0].Err
			cancel()
			if !outbox.IsTimeout(err) || strings.Contains(err.Error(), "within 3s (#timeout=") != named {
				t.Errorf("the caller allows %v: %v", callersLimit, err)
			}
		}
		time.Sleep(time.Minute) // for the receiver
	})
}
