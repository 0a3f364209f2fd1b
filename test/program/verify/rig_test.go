// Package verify runs postrider verify against a real outbox, a real Redis as the broker, and each
// kind of inbox.
package verify

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

const stream, consumer = "orders", "billing"

// shop is an outbox on PostgreSQL whose relay sends to a stream. The consumer keeps its inbox in
// the same Redis, and counts its effects there.
type shop struct {
	*testing.T
	db, inbox string // URLs
	env       []string
	pool      *pgxpool.Pool
	redis     *redis.Client
}

func openShop(t *testing.T) *shop {
	t.Parallel()
	server := redisserver.ForTest(t, redisserver.Options{})
	s := &shop{T: t, db: pgtemplate.Migrated(t, pgstore.Options{}), inbox: server.URL(), env: programs.Environment(t), redis: server.Client()}
	t.Cleanup(func() { _ = s.redis.Close() })
	s.pool = s.connect(s.db)
	programs.Start(t, s.env, programs.Postrider, "relay", "--db", s.db, "--to", server.URL()+"?stream="+stream, "--route", "shop", "--source", "poll", "--http", "off")
	return s
}

func (s *shop) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shop) connect(url string) *pgxpool.Pool {
	pool, err := pgxpool.New(s.Context(), url)
	s.must(err)
	s.Cleanup(pool.Close)
	return pool
}

func (s *shop) enqueue(ctx context.Context, n int, topic string) (ids []uuid.UUID, err error) {
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = outbox.Message{ID: uuid.New(), Topic: topic, Key: strconv.Itoa(i % 500), Payload: []byte("{}")}
		ids = append(ids, msgs[i].ID)
	}
	return ids, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, msgs...) })
}

// send enqueues messages, and returns when they count as sent.
func (s *shop) send(n int, topic string) []uuid.UUID {
	ids, err := s.enqueue(s.Context(), n, topic)
	s.must(err)
	s.awaitSent()
	return ids
}

func (s *shop) awaitSent() {
	store := admin.New(pgstore.NewAdmin(s.pool, ""))
	programs.Eventually(s, "all is sent", nil, func() error {
		status, err := store.Status(s.Context(), admin.StatusOptions{RoutesOnly: true})
		if route := status.Route("shop"); err != nil || route == nil || len(route.Shards) < status.Shards {
			return programs.Unless(false, "the route has not begun: %v", err)
		}
		page, err := store.List(s.Context(), admin.Query{Filter: admin.Filter{States: []outbox.State{outbox.StatePending, outbox.StateRetrying}}})
		return programs.Unless(err == nil && len(page.Messages) == 0, "%d wait: %v", len(page.Messages), err)
	})
}

// billing returns the consumer's handler.
func (s *shop) billing() inbox.Handler {
	store, err := redisinbox.New(redisinbox.Config{Client: s.redis})
	s.must(err)
	return inbox.Once(store, consumer, func(_ context.Context, tx *redisinbox.Tx, m outbox.Message) error {
		tx.Do("HINCRBY", "effects", m.ID.String(), 1)
		return nil
	})
}

// consume runs a consumer until the test ends, or stop is called.
func (s *shop) consume(handle inbox.Handler) (stop func()) {
	c, err := redisbroker.NewConsumer(redisbroker.ConsumerConfig{
		Client: s.redis, Stream: stream, Group: consumer, WaitTime: 20 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	s.must(err)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := c.Consume(ctx, handle); err != nil && ctx.Err() == nil {
			s.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	s.Cleanup(stop)
	return stop
}

// drain lets a consumer take all that is in the stream.
func (s *shop) drain(handle inbox.Handler) {
	defer s.consume(handle)()
	programs.Within(s, programs.Patience*time.Duration(testsize.Pick(1, 5)), "the consumer is done", nil, func() error {
		info, err := s.redis.XInfoStream(s.Context(), stream).Result()
		if err != nil {
			return err
		}
		groups, err := s.redis.XInfoGroups(s.Context(), stream).Result()
		return programs.Unless(len(groups) == 1 && groups[0].Pending == 0 && groups[0].LastDeliveredID == info.LastGeneratedID, "%+v, %v", groups, err)
	})
}

// run runs postrider verify. A later flag replaces an earlier one.
func (s *shop) run(want int, args ...string) (stdout, stderr string) {
	s.Helper()
	args = append([]string{"verify", "--db", s.db, "--consumer", consumer, "--inbox", s.inbox, "--grace", "10ms"}, args...)
	code, stdout, stderr := programs.Run(s, s.env, programs.Postrider, args...)
	if code != want {
		s.Fatalf("%s: exit code %d, want %d\n%s%s", programs.CommandLine("postrider", args...), code, want, stdout, stderr)
	}
	return stdout, stderr
}

type report struct {
	Compared, Handled, Missing, Unknown, Undecided int
	Messages                                       []struct{ ID uuid.UUID }
	Replayed                                       struct{ Changed int }
}

// finds checks that verify names exactly the lost messages.
func (s *shop) finds(lost []uuid.UUID, args ...string) (r report) {
	s.Helper()
	stdout, _ := s.run(min(len(lost), 1), append(args, "--json", "--check")...)
	s.must(json.Unmarshal([]byte(stdout), &r))
	var named []string
	for _, m := range r.Messages {
		named = append(named, m.ID.String())
	}
	slices.Sort(named)
	if r.Missing != len(lost) || r.Undecided > 0 || !slices.Equal(named, slices.Sorted(slices.Values(uuid.UUIDs(lost).Strings()))) {
		s.Fatalf("lost are %v, but verify says %s", lost, stdout)
	}
	return r
}

// mends checks that after a replay of the lost messages, each of all has had one effect.
func (s *shop) mends(lost []uuid.UUID, all int) {
	s.Helper()
	if r := s.finds(lost, "--replay", "--yes"); r.Replayed.Changed != len(lost) {
		s.Fatalf("%+v", r)
	}
	s.awaitSent()
	s.drain(s.billing())
	if r := s.finds(nil); r.Handled != all || r.Compared != all {
		s.Errorf("after the replay: %+v, want %d handled", r, all)
	}
	effects, err := s.redis.HVals(s.Context(), "effects").Result()
	if s.must(err); len(effects) != all || slices.ContainsFunc(effects, func(n string) bool { return n != "1" }) {
		s.Errorf("%d of %d messages have had an effect, or one has had it twice", len(effects), all)
	}
}

func (s *shop) says(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.Errorf("%q is not in:\n%s", part, text)
		}
	}
}
