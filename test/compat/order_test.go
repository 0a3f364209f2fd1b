package compat

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/ledger"
	"github.com/postrider/postrider/test/internal/programs"
)

// insertAsReleased sends the statement of pgstore.Pgx in 0.8.0, for two shards. The release's other producers call
// the function enqueue.
func insertAsReleased(ctx context.Context, tx pgx.Tx, key string, payload []byte) error {
	_, err := tx.Exec(ctx, fmt.Sprintf(`INSERT INTO "postrider".log_%d (topic, payload, key, type, headers, content_type, not_before, expires, id)
		VALUES ($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text::"postrider".key_of_2_shards, $4::pg_catalog.text,
			$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz, $9::pg_catalog.uuid)`,
		stored.Shard(key, 2)), ledger.Topic, payload, key, "", nil, "application/json", nil, nil, uuid.New())
	return err
}

// Messages follow their commits across the migration. Relay, producers and grants remain those of the release.
func TestMessagesFollowTheirCommitsWithThePreviousRelease(t *testing.T) {
	testsize.Matrix(t) // test/faults/order.TestMessagesFollowTheirCommits has the programs of this version
	t.Parallel()
	for _, source := range []string{"poll", "wal"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			previous := programs.Released(t, latest)
			db := pgtest.Server(t, "fsync=off").URL("postgres") // of its own: a new slot waits for everybody's transactions
			if code, _, stderr := programs.Run(t, programs.Environment(t), previous, "migrate", "up", "--shards", "2", "--db", db); code != 0 {
				t.Fatal(stderr)
			}
			as := releasedRoles(t, latest, db)
			column(t, connect(t, db), `ALTER ROLE `+column(t, connect(t, as("relay")), `SELECT current_user::text`)[0]+` REPLICATION`)
			column(t, connect(t, db), `CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1 WITH (publish = 'insert')`)
			l := ledger.New(t, db, as("writer"))
			l.Ways = []ledger.Way{ledger.Function, insertAsReleased}
			start := func(source string) *programs.Process {
				return programs.Start(t, programs.Environment(t), previous, "relay", "--http", "off", "--lease", "2m", "--to", l.To, "--source", source, "--db", as("relay"))
			}

			during := start(source)
			during.AwaitStart()
			if source == "wal" {
				l.AwaitStream()
			}
			succeed(t, as("owner"), "migrate", "up")
			l.Cross(l.Keys("migrated")...)
			l.Finish(during)

			l.Finish(l.Exercise(source, start))
		})
	}
}
