package cli_test

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/load"
)

// An older relay may have changed the destination and on_failure, so the record no longer counts.
func TestStaleRecordOfARouteStopsNoRelay(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p := s.startRoute(`name: default, topics: ["**"], to: "sqs://` + s.queue + `"`)
		s.awaitServed("default", p)
		p.stop()
		s.startRelay("--to", "stdout:").wantRefusal("sends to sqs://")
		s.servedByOlderRelay()
		if r := s.route("default"); r.Destinations != nil || r.OnFailure != "" {
			t.Errorf("the route is %+v", r)
		}
		s.enqueue(1)
		s.startRelay("--to", "stdout:").awaitPrinted(1)
	})
}

// Older relays do leave their topics.
func TestToKeepsWhatAnOlderRelayHasLeft(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		s.holdKey(`"orders.*"`)
		s.servedByOlderRelay()
		s.startRelay("--to", "sqs://"+s.queue, "--route", "billing").wantRefusal("all topics instead of orders.*")
	})
}

// A relay in a Go program records what it knows.
func TestRoutesOfAGoProgram(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		route := func(name, to string) relay.Route {
			return relay.Route{Name: name, Topics: []string{"**"}, Publisher: load.NewCounter(0), To: to}
		}
		r, err := relay.New(relay.Config{Store: s.store(), Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{
			route("plain", ""), route("named", "amqp://shop:hush@broker"),
		}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		s.put(outbox.Message{Topic: "orders"})
		s.awaitListed(2, "--state", "sent")
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		s.startRelay("--to", "stdout:", "--route", "named").wantRefusal("sends to amqp://")
		if strings.Contains(s.dump(), "hush") {
			t.Error("the database has the password")
		}
		s.enqueue(1)
		s.startRelay("--to", "stdout:", "--route", "plain").wantRefusal("route plain sends to a publisher in a Go program")
	})
}

// store opens the shop's database for a relay in this process.
func (s *shop) store() relay.Store {
	s.t.Helper()
	if path, ok := strings.CutPrefix(s.db, "sqlite:"); ok {
		store, err := sqlitestore.Open(s.t.Context(), path, sqlitestore.Options{})
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { _ = store.Close() })
		return store
	}
	pool, err := pgxpool.New(s.t.Context(), s.db)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(pool.Close)
	store, err := poll.New(poll.Config{Pool: pool})
	if err != nil {
		s.t.Fatal(err)
	}
	return store
}

// The grants of earlier versions suffice to record a route. With fewer, the relay still checks it, and starts.
func TestRouteIsRecordedWithOlderGrants(t *testing.T) {
	t.Parallel()
	s := openShop(t, migratedPostgres(t))
	u, err := url.Parse(s.db)
	if err != nil {
		t.Fatal(err)
	}
	role := strings.ReplaceAll(s.queue, "-", "_")
	s.change(strings.ReplaceAll(`CREATE ROLE NAME LOGIN PASSWORD 'NAME';
		GRANT USAGE ON SCHEMA postrider TO NAME;
		SET search_path = postrider;
		GRANT SELECT, DELETE ON log_0, log_1, log_2, log_3 TO NAME;
		GRANT SELECT, INSERT, UPDATE ON cursor, retention, receipt TO NAME;
		GRANT SELECT, INSERT, UPDATE, DELETE ON gap, mark, parked, member, fleet TO NAME;
		GRANT SELECT ON meta, route, log_0_seq, log_1_seq, log_2_seq, log_3_seq TO NAME;
		GRANT USAGE ON SEQUENCE parked_arrival_seq TO NAME;
		GRANT EXECUTE ON FUNCTION takes_topic TO NAME`, "NAME", role))
	t.Cleanup(func() { dropRole(t, s.db, role) })
	u.User = url.UserPassword(role, role)
	limited := *s
	limited.db = u.String()

	p := limited.startRelay("--to", "sqs://"+s.queue)
	s.awaitServed("default", p)
	p.stop()
	limited.startRelay("--to", "stdout:").wantRefusal("route default sends to sqs://")

	s.change(`REVOKE ALL ON postrider.member FROM ` + role)
	limited.startRelay("--to", "stdout:").wantRefusal("route default sends to sqs://")
	p = limited.startRelay("--to", "sqs://"+s.queue)
	s.enqueue(1)
	s.receive(1)
	p.stop()
}

func dropRole(t *testing.T, db, role string) {
	pool, err := pgxpool.New(context.Background(), db)
	if err == nil {
		defer pool.Close()
		_, err = pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
	}
	if err != nil {
		t.Error(err)
	}
}
