package reshard

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/test/internal/ledger"
	"github.com/postrider/postrider/test/internal/programs"
)

// insertForFourShards never learns of a split, so the trigger forwards its messages.
func insertForFourShards(ctx context.Context, tx pgx.Tx, key string, payload []byte) error {
	_, err := tx.Exec(ctx, fmt.Sprintf(`INSERT INTO postrider.log_%d (id, topic, key, payload)
		VALUES (gen_random_uuid(), $1::text, $2::text, $3::bytea)`, stored.Shard(key, 4)),
		ledger.Topic, key, payload)
	return err
}

// Transactions cross before the split, while it moves messages, at its gate, and on the new shards.
func TestMessagesFollowTheirCommitsThroughASplit(t *testing.T) {
	eachSource(t, func(t *testing.T, source string) {
		s := newShop(t)
		l := ledger.New(t, s.url(superuser), s.url(application))
		l.Ways = append(l.Ways, insertForFourShards)
		start := func(source string) *programs.Process {
			return s.start(relay, "relay --http off --lease 2m --change-route --to "+l.To+" --source "+source)
		}
		var keys []string
		for shard := range 8 {
			keys = append(keys, keyIn("account", shard, 8))
		}
		l.Cross(keys...)
		first := start(source)
		l.AwaitArrival()
		first.Stop()

		load := l.Load(keys[1], keys[5], keys[6]) // one stays, and two move
		l.Cross(keys...)
		split := s.splitUntil(8, mostMoved)
		l.Cross(keys...)
		load.AwaitCrossings()
		split.succeed()
		l.Cross(keys...)
		load.AwaitCrossings()

		split = s.splitUntil(16, gateClosed)
		load.Resume()
		s.awaitSome("a writer waits at the gate", `SELECT FROM pg_stat_activity WHERE usename = '`+application+`' AND wait_event_type = 'Lock'`)
		split.succeed()
		load.AwaitCrossings()
		load.Stop()

		l.Finish(l.Exercise(source, start))
	})
}
