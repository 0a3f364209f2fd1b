package embed_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os/signal"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/program"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestOneRunAfterTheOther(t *testing.T) {
	s := newShop(t, pgtest.Server(t).URL("postgres"))
	_, err := s.pool.Exec(t.Context(), `CREATE PUBLICATION postrider FOR TABLE postrider.log_0 WITH (publish = 'insert')`)
	must(t, err)
	to, got := newReceiver(t, accept)
	nothingLeft := watchGoroutines(t)
	for _, payload := range []string{"first", "second"} {
		e := start(t, to, "source: wal\ndatabase: "+s.url, program.Options{})
		e.shows("/healthz", "200 OK")
		e.shows("/readyz", "200 OK")
		e.shows("/metrics", "postrider_wal_streaming 1")
		s.enqueue(t, payload)
		has(t, got, payload)
		e.shows("/dashboard/", "200 OK")
		e.shows("/dashboard/api/v1/status", `"orders"`)
		must(t, e.stop())
		if _, err := e.get("/healthz"); err == nil {
			t.Error("its address still answers")
		}
		nothingLeft()
	}
	if got.String() != "first\nsecond\n" {
		t.Errorf("the receiver got %q", got)
	}
}

// An errgroup ends its context with a cause, for example. That is a stop, and no failure of the relay.
func TestRunReturnsNilWhateverEndsTheContext(t *testing.T) {
	c, err := settings("stdout:", "database: "+newShop(t, clonedDatabase(t)).url)
	must(t, err)
	for _, cause := range []error{context.DeadlineExceeded, errors.New("another part of the host has failed")} {
		ctx, cancel := context.WithCancelCause(t.Context())
		log, ended := new(programs.Output), make(chan error, 1)
		go func() { ended <- program.Run(ctx, c, program.Options{Logger: slog.New(slog.NewTextHandler(log, nil))}) }()
		has(t, log, "postrider relay starts")
		cancel(cause)
		if err := <-ended; err != nil {
			t.Errorf("Run returns %q, want nil", err)
		}
	}
}

func TestAFleetInOneProcess(t *testing.T) {
	testsize.Slow(t)
	a, b := newShop(t, clonedDatabase(t)), newShop(t, clonedDatabase(t))
	to, got := newReceiver(t, accept)
	nothingLeft := watchGoroutines(t)
	fleet := "lease: 2s\nhome_database: a\ndatabases:\n  a: " + a.url
	fixed := start(t, to, fleet, program.Options{})
	growing := start(t, to, fleet, program.Options{Reload: func() (*config.Config, error) { return settings(to, fleet+"\n  b: "+b.url) }})
	a.enqueue(t, "from a")
	b.enqueue(t, "from b")
	has(t, got, "from a", "from b")
	growing.shows("/metrics", `postrider_shards_held{database="b",route="orders"} 1`)
	fixed.shows("/readyz", "200 OK")
	must(t, growing.stop())
	a.enqueue(t, "afterwards")
	has(t, got, "afterwards")
	must(t, fixed.stop())
	nothingLeft()
}

func TestRunReturnsWhateverTheDestinationDoes(t *testing.T) {
	testsize.Slow(t)
	s := newShop(t, clonedDatabase(t))
	to, got := newReceiver(t, func(payload string, r *http.Request) int {
		switch payload {
		case "slow":
			time.Sleep(200 * time.Millisecond)
		case "refused":
			return http.StatusUnprocessableEntity
		case "frozen":
			<-r.Context().Done()
		}
		return http.StatusOK
	})
	nothingLeft := watchGoroutines(t)
	e := start(t, to, "lease: 6s\ndatabase: "+s.url, program.Options{})
	s.enqueue(t, "slow", "refused", "plain")
	has(t, got, "slow", "refused", "plain")
	e.shows("/dashboard/api/v1/messages?state=failed,retrying", `"refused"`)
	s.enqueue(t, "frozen")
	has(t, got, "frozen")
	err := e.stop()
	if u, ok := errors.AsType[*relay.UnsettledError](err); !ok || u.Messages != 1 {
		t.Errorf("Run returns %v, want one message that may be sent again\n%s", err, e.log)
	}
	nothingLeft()
}

// A connect to the home database outlives the look at the roster that began it, but not Run.
func TestRunEndsAConnectThatHangs(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	nothingLeft := watchGoroutines(t)
	e := start(t, "stdout:", fmt.Sprintf("lease: 1s\nhome_database: a\ndatabases: {a: 'postgres://shop@%s/a?connect_timeout=600'}", silent.Addr()), program.Options{})
	conn, err := silent.Accept()
	must(t, err)
	defer conn.Close()
	must(t, e.stop())
	nothingLeft()
}

func TestTheHostKeepsItsGlobals(t *testing.T) {
	var spans, handled atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		spans.Add(1)
		w.WriteHeader(http.StatusBadRequest)
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(error) { handled.Add(1) }))
	globals := func() string {
		metrics, _ := prometheus.DefaultGatherer.Gather()
		_, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/healthz", nil))
		return fmt.Sprintf("memory %d, SIGPIPE ignored %v, logger %p, tracer %p, %d metrics, pattern %q",
			debug.SetMemoryLimit(-1), signal.Ignored(syscall.SIGPIPE), slog.Default(), otel.GetTracerProvider(), len(metrics), pattern)
	}
	before, printed := globals(), new(programs.Output)
	s := newShop(t, clonedDatabase(t))
	e := start(t, "stdout:", "home_database: a\ndatabases:\n  a: "+s.url, program.Options{Stdout: printed})
	s.enqueue(t, "printed")
	has(t, printed, `"payload_text":"printed"`)
	if now := globals(); now != before {
		t.Errorf("before: %s\nnow:    %s", before, now)
	}
	must(t, e.stop())
	if spans.Load() == 0 || handled.Load() == 0 {
		t.Errorf("the collector got %d requests, and the host's error handler %d errors", spans.Load(), handled.Load())
	}
}

func TestAStartThatFails(t *testing.T) {
	for more, want := range map[string]string{
		"database: sqlite:" + t.TempDir() + "/typo.db": "the file does not exist; check the path, or create the tables with: postrider migrate up",
		"database: " + pgtest.Database(t):              "the outbox tables are missing",
	} {
		c, err := settings("stdout:", more)
		must(t, err)
		if err := program.Run(t.Context(), c, program.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	load := func(flags map[string]string) *config.Config {
		c, err := config.Load(config.Input{Flags: flags})
		must(t, err)
		return c
	}
	for c, want := range map[*config.Config]string{
		nil:                                      "config.Load",
		{}:                                       "config.Load",
		load(map[string]string{"to": "stdout:"}): "no database",
		load(map[string]string{"database": "sqlite:shop.db"}): "no route",
	} {
		if err := program.Run(t.Context(), c, program.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
