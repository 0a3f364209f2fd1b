package poll_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestARelayWarnsIfItsPoolCannotFollowThePrimary(t *testing.T) {
	t.Parallel()
	o := newOutboxRig(t, openPool(t), "wrapped", 1)
	for pool, want := range map[postgres.DB]int{o.pool: 0, struct{ *pgxpool.Pool }{o.pool}: 0, struct{ postgres.DB }{o.pool}: 1} {
		store, err := poll.New(poll.Config{Pool: pool, Schema: o.schema})
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		r, err := relay.New(relay.Config{
			Store: store, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			Routes: []relay.Route{{Name: "route", Topics: []string{"**"}, Publisher: struct{ outbox.Publisher }{}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if err := r.Run(stopped); err != nil || strings.Count(log.String(), "former primary") != want {
			t.Errorf("%T: got %v, want %d warnings:\n%s", pool, err, want, &log)
		}
	}
}
