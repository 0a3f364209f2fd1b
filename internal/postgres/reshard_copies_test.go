package postgres_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// fullMessages have another value in each field, so a copy that swaps or drops one differs.
func fullMessages(count int) (all []outbox.Message) {
	for n := range count {
		text, at := strconv.Itoa(n), time.Date(2100, 1, 1, 0, 0, n, 0, time.UTC)
		all = append(all, outbox.Message{
			ID: uuid.New(), Topic: "topic" + text, Key: "key" + text, Type: "type" + text, Payload: []byte("\x00payload" + text),
			ContentType: "content/" + text, Headers: map[string]string{"header": text}, NotBefore: at, Expires: at.Add(time.Hour),
		})
	}
	return all
}

// rowsOf returns all columns of the stored messages, without the named ones.
func rowsOf(t *testing.T, pool *pgxpool.Pool, shards int, without string) string {
	t.Helper()
	rows := `TABLE postrider.log_0`
	for shard := 1; shard < shards; shard++ {
		rows += fmt.Sprintf(` UNION ALL TABLE postrider.log_%d`, shard)
	}
	return textOf(t, pool, `SELECT string_agg((to_jsonb(m) - $1::text::text[])::text, E'\n' ORDER BY id) FROM (`+rows+`) AS m`, without)
}

func enqueueDirectly(t *testing.T, pool *pgxpool.Pool, shards int, msgs []outbox.Message) {
	t.Helper()
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()
	tx, err := db.BeginTx(t.Context(), nil)
	wantError(t, err, "")
	wantError(t, outbox.NewWriter(pgstore.DirectSQL{Shards: shards}).Enqueue(t.Context(), tx, msgs...), "")
	wantError(t, tx.Commit(), "")
}

func TestEachCopyOfAReshardKeepsAllFields(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const assigned = "{seq,xid,created_at}"
	msgs := fullMessages(20)
	moved := migrated(t, postgres.Options{Shards: 1})
	enqueueDirectly(t, moved, 1, msgs)
	whole, want := rowsOf(t, moved, 1, "{}"), rowsOf(t, moved, 1, assigned)
	splitTo(t, moved, "", 4)
	if got := rowsOf(t, moved, 4, "{}"); got != whole {
		t.Errorf("moved:\n%s\nwant:\n%s", got, whole)
	}

	for name, c := range map[string]struct {
		shards int
		write  func(*testing.T, *pgxpool.Pool)
	}{
		"forwarded by the trigger": {4, func(t *testing.T, pool *pgxpool.Pool) {
			splitTo(t, pool, "", 4)
			enqueueDirectly(t, pool, 1, msgs)
		}},
		"passed on by a running call of enqueue": {12, func(t *testing.T, pool *pgxpool.Pool) {
			splitTo(t, pool, "", 3) // with a power of two, enqueue would not call the new shard_of
			var old string
			o := splitOptions(12)
			o.Progress = func(int64) {
				old = textOf(t, pool, `SELECT replace(pg_get_functiondef('`+enqueueBytes+`'::regprocedure), 'FUNCTION postrider.enqueue', 'FUNCTION public.running')`)
			}
			_, err := postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), o)
			wantError(t, err, "")
			exec(t, pool, old)
			for _, m := range msgs {
				exec(t, pool, `SELECT running($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
					m.Topic, m.Payload, m.Key, m.Type, m.Headers, m.ContentType, m.NotBefore, m.Expires, m.ID)
			}
		}},
		"recovered from a leftover table": {1, func(t *testing.T, pool *pgxpool.Pool) {
			exec(t, pool, `CREATE TABLE postrider.log_1 (LIKE postrider.log_0 INCLUDING ALL); CREATE DOMAIN postrider.split_into_2_shards AS text`)
			enqueueDirectly(t, pool, 2, msgs)
			exec(t, pool, findingsOf(t, pool)[0].Mend)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 1})
			c.write(t, pool)
			if got := rowsOf(t, pool, c.shards, assigned); got != want {
				t.Errorf("stored:\n%s\nwant:\n%s", got, want)
			}
		})
	}
}
