package pgstore_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgrig"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func TestPgxIsForwardedUntilItLearnsTheNewNumber(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	writer := pgrig.AsNewRole(t, pool, "writer", `GRANT INSERT ON postrider.log_0 TO {role}; GRANT USAGE ON postrider.log_0_seq TO {role};
		REVOKE ALL ON postrider.wake_budget FROM PUBLIC`)
	conn := mustAnswer[*pgxpool.Conn](t)(writer.Acquire(t.Context()))
	defer conn.Release()
	var messages []outbox.Message
	for key := range 20 {
		messages = append(messages, outbox.Message{Topic: "t", Key: strconv.Itoa(key)})
	}
	write := func() {
		enqueue := func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, slices.Clone(messages)...)
		}
		if err := pgx.BeginFunc(t.Context(), conn, enqueue); err != nil {
			t.Fatal(err)
		}
	}
	write()
	split := postgres.ReshardOptions{Shards: 4, MaxPause: time.Minute, Timeout: 5 * time.Minute, By: "anna", Progress: func(int64) {}, Waiting: func(string) {}}
	mustAnswer[postgres.ReshardResult](t)(pgstore.NewAdmin(pool, "").Resharder().Run(t.Context(), split))
	write()
	pgstore.AgeLayout(conn.Conn())
	write()
	exec(t, pool, `DROP TRIGGER forward_message ON postrider.log_0`)
	write()
	pgrig.WantPlaced(t, pool, "", 4, 80)
}
