package postgres_test

import (
	"context"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// A tail is a number that somebody has drawn, also while nextval waits for room
// to write its record of the write-ahead log: so it never goes back.
func TestTheTailIsDrawn(t *testing.T) {
	testsize.Slow(t)
	server := pgtest.Server(t, "wal_buffers=32kB")
	pool, err := pgxpool.New(t.Context(), server.URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{Shards: 1}); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `CREATE TABLE filler (n bigint)`)
	exec(t, pool, postgres.Schema("").LogSQL(`CREATE FUNCTION looks_ahead(seconds int) RETURNS int LANGUAGE plpgsql AS $$
		DECLARE
			tail bigint;
			ahead int := 0;
			until timestamptz := clock_timestamp() + seconds * interval '1 second';
		BEGIN
			WHILE clock_timestamp() < until LOOP
				SELECT `+postgres.TailColumn+` INTO tail FROM {seq};
				IF tail > pg_sequence_last_value({seqname}) THEN
					ahead := ahead + 1;
				END IF;
			END LOOP;
			RETURN ahead;
		END $$`, 0))
	busy, stop := context.WithCancel(t.Context())
	var others sync.WaitGroup
	defer others.Wait()
	defer stop()
	for _, sql := range []string{
		`SELECT nextval('postrider.log_0_seq')`, `SELECT nextval('postrider.log_0_seq')`, `SELECT nextval('postrider.log_0_seq')`,
		`INSERT INTO filler SELECT generate_series(1, 10000)`,
	} {
		others.Go(func() {
			for busy.Err() == nil {
				if _, err := pool.Exec(busy, sql); err != nil && busy.Err() == nil {
					t.Errorf("%s: %v", sql, err)
					return
				}
			}
		})
	}
	// What the sequence says next is no less than what had been drawn by then. The
	// server compares, since it takes some 100,000 looks to see one too many.
	var ahead int
	err = pool.QueryRow(t.Context(), `SELECT looks_ahead($1)`, testsize.Pick(5, 60)).Scan(&ahead)
	if err != nil {
		t.Fatal(err)
	}
	if ahead > 0 {
		t.Errorf("%d times the tail was ahead of what was drawn", ahead)
	}
}
