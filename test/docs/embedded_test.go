package docs

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/docs/testdata/snippets"
	"github.com/postrider/postrider/test/internal/programs"
)

// The relay starts before its tables exist. Then one message fails, and another one's service is down.
func TestEmbeddedRelayReportsReadinessAndFeedsTheAlerts(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	pool := connect(t, pgtest.Database(t))
	route := func(name string, result error) relay.Route {
		handler := inbox.New(pgstore.Inbox{DB: pool}, name, inbox.Options{}).Publisher(func(context.Context, pgx.Tx, outbox.Message) error { return result })
		return relay.Route{Name: name, Topics: []string{"orders"}, Publisher: handler}
	}
	var log programs.Output
	r, err := pgrelay.New(pool, "", relay.Config{Logger: slog.New(slog.NewTextHandler(&log, nil)), Routes: []relay.Route{
		route("billing", outbox.Permanent(errors.New("no such customer"))),
		route("mail", outbox.Unavailable(errors.New("the mail server is down"))),
	}})
	must(err)
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(t.Context()) })
	t.Cleanup(running.Wait)
	eventually := func(what string, holds func() bool) {
		t.Helper()
		programs.Eventually(t, what, nil, func() error { return programs.Unless(holds(), "%+v\n%s", r.Stats(), &log) })
	}

	eventually("the log says why it waits", func() bool { return strings.Contains(log.String(), "migrate") })
	if snippets.Ready(r) {
		t.Error("it is ready without tables")
	}
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{Shards: 1})
	must(err)
	eventually("it is ready", func() bool { return snippets.Ready(r) })
	must(pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders"})
	}))
	eventually("it is not ready", func() bool { return !snippets.Ready(r) })

	// The rules after the first such comment are for features that only the program has, as are fleets.
	rules, _, _ := strings.Cut(textOf(t, "../../deploy/helm/postrider/alerts.yaml"), "# These need")
	wanted := regexp.MustCompile(`postrider_\w+`).FindAllString(strings.ReplaceAll(rules, "postrider_fleet_", ""), -1)
	if len(wanted) < 10 {
		t.Fatalf("the rules name only %q", wanted)
	}
	programs.Eventually(t, "each alert has its metrics", nil, func() error {
		registry := prometheus.NewRegistry() // a collector would reuse its answer
		snippets.RegisterMetrics(registry, r, pool)
		families, err := registry.Gather()
		found := map[string]bool{}
		for _, family := range families {
			found[family.GetName()] = true
		}
		for _, name := range wanted {
			err = errors.Join(err, programs.Unless(found[name], "%s is missing", name))
		}
		return err
	})
}
