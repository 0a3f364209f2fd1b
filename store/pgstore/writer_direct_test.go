package pgstore_test

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/pgrig"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// A message gets into its key's shard or into none. That also holds in a session whose
// encoding makes the server read another key.
func TestDirectSQL(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 2})
	db := stdlib.OpenDBFromPool(pgrig.SetDatabase(t, pool, "client_encoding = LATIN1"))
	defer db.Close()
	enqueue := func(with pgstore.DirectSQL, key string) error {
		return sqltx.InTx(t.Context(), db, func(tx *sql.Tx) error {
			return outbox.NewWriter(with).Enqueue(t.Context(), tx, outbox.Message{Topic: "t", Key: key})
		})
	}
	for key := range strings.SplitSeq("abcdefgh", "") {
		if err := errors.Join(enqueue(pgstore.DirectSQL{Shards: 2}, key), enqueue(pgstore.DirectSQL{Shards: 2}, key+"ü")); err != nil {
			t.Fatal(err)
		}
		for _, wrong := range []int{-1, 1, 4} {
			if err := enqueue(pgstore.DirectSQL{Shards: wrong}, key); err == nil || !strings.Contains(err.Error(), "set Shards to") {
				t.Errorf("with %d shards: %v", wrong, err)
			}
		}
	}
	var all, right int
	err := pool.QueryRow(t.Context(), `SELECT count(*), count(*) FILTER (WHERE postrider.shard_of(key) = shard)
		FROM (SELECT key, 0 AS shard FROM postrider.log_0 UNION ALL SELECT key, 1 FROM postrider.log_1) AS m`).Scan(&all, &right)
	if err != nil || all != 16 || right != 16 {
		t.Errorf("%d of %d messages are in their shard, want all 16: %v", right, all, err)
	}
	if err := enqueue(pgstore.DirectSQL{Schema: "missing", Shards: 2}, "a"); !errors.Is(err, pgstore.ErrNoSchema) {
		t.Errorf("without tables: %v", err)
	}
}
