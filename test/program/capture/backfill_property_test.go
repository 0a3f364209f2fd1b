package capture_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// Writers change the rows just ahead of a backfill, which is killed and resumed. No transaction of
// theirs may fail, and the consumer's copy must end equal to the table. All use least-privilege roles.
func TestBackfillBesideWritersLeavesAnExactCopy(t *testing.T) {
	t.Parallel()
	for _, version := range []string{pgserver.VersionForTests(), pgserver.Version18} {
		t.Run("PostgreSQL "+version, func(t *testing.T) {
			t.Parallel()
			seed := testsize.Seed(t)
			f := backfillFixtureWithRoles(t, version, "2")
			f.exec(`GRANT postrider_operator, postrider_writer TO filler`)
			consumer := startCopyConsumer(f)
			shop := f.connect(f.urlOf("shop"))
			for round := range testsize.Pick(2, 12) {
				r := &backfillRound{backfillFixture: f, shop: shop, seed: seed, table: fmt.Sprintf("items_%d", round), rows: testsize.Pick(400, 4000)}
				r.truncates = round%3 == 1
				r.createTable(round%2 == 1)
				r.run()
				consumer.compare(r.table)
			}
		})
	}
}

const backfillWriters = 4

// backfillRound is one backfill of a new table.
type backfillRound struct {
	*backfillFixture
	shop      *pgxpool.Pool
	seed      int64
	table     string
	rows      int
	truncates bool // commits a TRUNCATE late in the backfill. All rounds roll some back

	position  atomic.Int64 // of the backfill
	truncated atomic.Bool
	// tableLock keeps a writer that locks the table apart from the others. Each also has its own keys,
	// so only the backfill can cause a deadlock.
	tableLock sync.RWMutex
}

func (r *backfillRound) createTable(partitioned bool) {
	create := `CREATE TABLE items (id int PRIMARY KEY, value int, note int)`
	if partitioned {
		create += ` PARTITION BY HASH (id);
			CREATE TABLE items_a PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE items_b PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 1)`
	}
	_, err := r.shop.Exec(r.Context(), strings.ReplaceAll(create+`;
		INSERT INTO items SELECT n, 0 FROM generate_series(1, `+strconv.Itoa(r.rows)+`) AS n WHERE n % 7 <> 0;
		SELECT postrider.capture('items', 'items', '{value}');
		GRANT SELECT, UPDATE (id) ON items TO filler`, "items", r.table))
	r.check(err)
}

func (r *backfillRound) run() {
	var stop atomic.Bool
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop.Store(true)
	for writer := range backfillWriters {
		random := testsize.Rand(r.seed, fmt.Sprint(r.table, " writer ", writer))
		writers.Go(func() {
			for !stop.Load() {
				if err := r.write(random, writer); err != nil {
					r.Errorf("a writer's transaction has failed: %v", err)
					return
				}
			}
		})
	}
	random := testsize.Rand(r.seed, r.table+" kills")
	for kills := 0; ; kills++ {
		b := r.startBackfill(r.table, "--rate", strconv.Itoa(r.rows/2))
		killAt := r.position.Load() + 1 + random.Int64N(int64(r.rows/3))
		programs.Eventually(r, "the backfill advances", nil, func() error {
			for range 20 { // more often than Eventually looks
				after, _ := strconv.ParseInt(r.value(`SELECT after_key[1] FROM postrider.backfill`), 10, 64)
				r.position.Store(max(after, r.position.Load()))
				if b.hasEnded() || (after >= killAt && kills < 4) {
					return nil
				}
				time.Sleep(10 * time.Millisecond)
			}
			return errors.New(b.output.String())
		})
		if b.hasEnded() {
			b.ends(0, "is complete")
			return
		}
		time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
		b.kill()
	}
}

// write runs one transaction. It takes rows in the opposite order of the backfill.
func (r *backfillRound) write(random *rand.Rand, writer int) error {
	position := int(r.position.Load())
	ahead := func() int { return (position+random.IntN(r.rows/8))/backfillWriters*backfillWriters + writer }
	commits := random.IntN(5) > 0
	var statements []string
	for id, n := ahead(), 1+random.IntN(3); n > 0; id, n = id-backfillWriters, n-1 {
		value := random.IntN(1 << 30)
		other := random.IntN(r.rows)/backfillWriters*backfillWriters + writer
		choices := []string{
			fmt.Sprintf(`INSERT INTO items VALUES (%d, %d) ON CONFLICT DO NOTHING`, id, value),
			fmt.Sprintf(`INSERT INTO items VALUES (%d, %d) ON CONFLICT (id) DO UPDATE SET value = excluded.value`, id, value),
			fmt.Sprintf(`UPDATE items SET value = %d WHERE id = %d`, value, id),
			fmt.Sprintf(`UPDATE items SET note = %d WHERE id = %d`, value, id),
			fmt.Sprintf(`UPDATE items SET id = %d WHERE id = %d AND NOT EXISTS (SELECT FROM items WHERE id = %[1]d)`, other, id),
			fmt.Sprintf(`DELETE FROM items WHERE id = %d`, id),
		}
		statements = append(statements, choices[random.IntN(len(choices))], `SELECT pg_sleep(0.01)`)
	}
	plain := len(statements)
	switch dice := random.IntN(60); {
	case r.truncates && position > r.rows*3/4 && !r.truncated.Swap(true):
		statements, commits = append(statements, `TRUNCATE items`), true
	case dice == 0:
		statements, commits = append(statements, `TRUNCATE items`), false
	case dice == 1:
		statements = append(statements, `ALTER TABLE items ALTER note SET DEFAULT 1`)
	}
	if len(statements) > plain {
		r.tableLock.Lock()
		defer r.tableLock.Unlock()
	} else {
		r.tableLock.RLock()
		defer r.tableLock.RUnlock()
	}
	end := "ROLLBACK"
	if commits {
		end = "COMMIT"
	}
	_, err := r.shop.Exec(r.Context(), strings.ReplaceAll("BEGIN; "+strings.Join(statements, "; ")+"; "+end, "items", r.table))
	return err
}

// copyConsumer keeps a copy of each table, behind a relay.
type copyConsumer struct {
	*backfillFixture
	mu        sync.Mutex
	values    map[string]map[string]int // by topic and key
	live      map[[2]string]bool        // topics and keys with a live message
	snapshots map[string]int            // by topic
}

func startCopyConsumer(f *backfillFixture) *copyConsumer {
	c := &copyConsumer{backfillFixture: f, values: map[string]map[string]int{}, live: map[[2]string]bool{}, snapshots: map[string]int{}}
	store, err := poll.New(poll.Config{Pool: f.connect(f.urlOf("relay"))})
	f.check(err)
	r, err := relay.New(relay.Config{
		Store: store, Logger: slog.New(slog.NewTextHandler(f.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
		Routes: []relay.Route{{Name: "copy", Topics: []string{"**"}, Publisher: c, OnFailure: relay.Hold, TenantHeader: "tenant"}},
	})
	f.check(err)
	var running sync.WaitGroup
	running.Go(func() {
		if err := r.Run(f.Context()); err != nil {
			f.Error(err)
		}
	})
	f.Cleanup(running.Wait)
	return c
}

func (c *copyConsumer) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range msgs {
		var row struct{ Value int }
		if err := json.Unmarshal(m.Payload, &row); err != nil {
			c.Error(err)
		}
		if c.values[m.Topic] == nil {
			c.values[m.Topic] = map[string]int{}
		}
		values, name := c.values[m.Topic], [2]string{m.Topic, m.Key}
		if m.Type == "snapshot" {
			c.snapshots[m.Topic]++
			// A later message could hide this from the final comparison.
			if value, exists := values[m.Key]; c.live[name] && (!exists || value != row.Value) {
				c.Errorf("the snapshot of %v contradicts the live message before it", name)
			}
		} else {
			c.live[name] = true
		}
		if m.Type == "deleted" {
			delete(values, m.Key)
		} else {
			values[m.Key] = row.Value
		}
	}
	return make([]outbox.Result, len(msgs))
}

func (c *copyConsumer) compare(table string) {
	c.await(`SELECT EXISTS (SELECT FROM postrider.cursor) AND NOT EXISTS (SELECT FROM postrider.messages WHERE state <> 'sent')`)
	rows, err := c.pool.Query(c.Context(), `SELECT id::text, value FROM `+table)
	c.check(err)
	want, key, value := map[string]int{}, "", 0
	_, err = pgx.ForEachRow(rows, []any{&key, &value}, func() error { want[key] = value; return nil })
	c.check(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	if diff := cmp.Diff(want, c.values[table]); diff != "" || c.snapshots[table] == 0 {
		c.Errorf("the copy of %s differs after %d snapshots (-table +copy):\n%s", table, c.snapshots[table], diff)
	}
}
