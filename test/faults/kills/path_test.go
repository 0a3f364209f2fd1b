package kills

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pypi"
)

// path is what messages take: writers → outbox → relay → broker → consumer → effect.
type path struct {
	t      *testing.T
	broker string
	at     destinations.Destination
	url    string        // of the database
	pool   *pgxpool.Pool // nil on MySQL
	db     *sql.DB
	outbox *outbox.Writer[*sql.Tx]
	states string // a table or view with the state of each failed message

	committed, had atomic.Int64 // messages, effects
	refused        atomic.Int64 // messages that the broker does not take
	progress       programs.News
	last           map[string]int // number of the last message of each key, once written
	excused        map[uuid.UUID]bool
}

const tables = `
	CREATE TABLE effect (seq bigserial PRIMARY KEY, id uuid NOT NULL, message_key text NOT NULL, n integer NOT NULL);
	CREATE TABLE repetition (id uuid NOT NULL)`

// onPostgres returns a path that has only its database.
func onPostgres(t *testing.T, broker string, o pgstore.Options) *path {
	t.Helper()
	p := &path{t: t, broker: broker, url: pgtemplate.Migrated(t, o), last: map[string]int{}, excused: map[uuid.UUID]bool{}}
	var err error
	if p.pool, err = pgxpool.New(t.Context(), p.url); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.pool.Close)
	if _, err := p.pool.Exec(t.Context(), tables); err != nil {
		t.Fatal(err)
	}
	p.db, p.outbox, p.states = stdlib.OpenDBFromPool(p.pool), outbox.NewWriter(pgstore.SQL{}), "postrider.messages"
	t.Cleanup(func() { _ = p.db.Close() })
	return p
}

func newPath(t *testing.T, broker string) *path {
	t.Helper()
	p := onPostgres(t, broker, pgstore.Options{})
	var err error
	if p.at, err = destinations.Start[broker](t.Context()); errors.Is(err, kafkaserver.ErrOnlyKfake) || errors.Is(err, pypi.ErrNoPython) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.at.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		if t.Failed() {
			p.logMissing()
		}
	})
	return p
}

func (p *path) relay() *programs.Process {
	p.t.Helper()
	file := filepath.Join(p.t.TempDir(), "postrider.yaml")
	text := fmt.Sprintf("limits: {in_flight_messages: %d}\nroutes: [{name: default, topics: ['**'], tenant_header: tenant, to: %q}]", window, p.at.ToTopic)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return programs.Start(p.t, programs.Environment(p.t, p.at.Env...), programs.Postrider, "relay", "--db", p.url, "--config", file, "--lease", "1s", "--http", "off")
}

func (p *path) consumer() *programs.Process {
	p.t.Helper()
	self, err := os.Executable()
	if err != nil {
		p.t.Fatal(err)
	}
	return programs.Start(p.t, append(programs.Environment(p.t, p.at.Env...), envBroker+"="+p.broker, envFrom+"="+p.at.From, envDatabase+"="+p.url), self)
}

func (p *path) number(query string) (n int) {
	p.t.Helper()
	if err := p.db.QueryRowContext(p.t.Context(), query).Scan(&n); err != nil {
		p.t.Fatalf("%s: %v", query, err)
	}
	return n
}

// failed is how many messages the relay has given up, and kept.
func (p *path) failed() int {
	p.t.Helper()
	return p.number(`SELECT count(*) FROM ` + p.states + ` WHERE state = 'failed'`)
}

// effects is how many there are. The writers go on by it.
func (p *path) effects() int {
	p.t.Helper()
	n := p.number(`SELECT count(*) FROM effect`)
	p.had.Store(int64(n))
	p.progress.Tell()
	return n
}

const (
	writers       = 4
	keysOfAWriter = 5
)

// ahead is how many messages are on their way: the load is as high as the machine
// can bear, and no higher.
var ahead = int64(testsize.Pick(100, 300))

// window is how many messages a route may have in memory. The backlog after a kill exceeds it, so the
// relay defers a part.
var window = int(ahead) / 2

// odd commits a message that the broker refuses for its size, and one that the consumer cannot
// handle. It returns the second one's id, or an empty text if the test does without them.
func (p *path) odd() (poison string) {
	p.t.Helper()
	if brokers[p.broker].dead == nil {
		return ""
	}
	id, err := outbox.NewID()
	if err != nil {
		p.t.Fatal(err)
	}
	large := outbox.Message{Topic: "orders", Key: "large", Payload: make([]byte, 2<<20)}
	if err := pgx.BeginFunc(p.t.Context(), p.pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(p.t.Context(), tx, large, outbox.Message{ID: id, Topic: "orders", Key: "poison", Payload: []byte("poison")})
	}); err != nil {
		p.t.Fatal(err)
	}
	p.refused.Add(1)
	return id.String()
}

// checkDead looks for the message that the consumer could not handle. A consumer that is killed
// at the wrong moment may have left two copies.
func (p *path) checkDead(poison string) {
	p.t.Helper()
	if poison == "" {
		return
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), programs.Patience)
	defer cancel()
	ids, err := brokers[p.broker].dead(ctx, p.at.From)
	if err != nil || len(slices.Compact(ids)) != 1 || ids[0] != poison {
		p.t.Errorf("dead letters %q, want %s (%v)", ids, poison, err)
	}
}

var errRollBack = errors.New("rolled back on purpose")

// write has writers enqueue, each for keys of its own, until the function that it returns
// is called, which returns how many messages were committed, and how many of those that
// go nowhere.
func (p *path) write(seed int64) (written func() (messages, refused int)) {
	ctx, stop := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	var mu sync.Mutex
	for i := range writers {
		running.Go(func() {
			last, err := p.writer(ctx, i, testsize.Rand(seed, fmt.Sprint("writer ", i)))
			if err != nil {
				p.t.Errorf("writer %d: %v", i, err)
			}
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(p.last, last)
		})
	}
	end := func() (messages, refused int) {
		stop()
		running.Wait()
		return int(p.committed.Load()), int(p.refused.Load())
	}
	p.t.Cleanup(func() { end() })
	return end
}

// writer commits a few messages at a time, now and then with one more that goes nowhere,
// and rolls back others, with which savepoints or whole transactions end. It returns the
// number of the last message of each key.
func (p *path) writer(ctx context.Context, number int, random *rand.Rand) (map[string]int, error) {
	last := map[string]int{}
	work := context.WithoutCancel(ctx)
	headers := map[string]string{"tenant": strconv.Itoa(number / (writers - 1))} // all writers but the last are one tenant
	for {
		err := programs.Wait(ctx, programs.Patience, &p.progress, func() error {
			return programs.Unless(p.committed.Load()-p.had.Load() < ahead, "nothing has had an effect")
		})
		if ctx.Err() != nil || err != nil {
			return last, contextless(ctx, err)
		}
		keys, most := keysOfAWriter, 8
		if number == 0 { // a busy key, which Kafka and Redis get in runs
			keys, most = 1, 24
		}
		msgs, next := make([]outbox.Message, 1+random.IntN(most)), maps.Clone(last)
		for i := range msgs {
			key := fmt.Sprintf("%d/%d", number, random.IntN(keys))
			next[key]++
			msgs[i] = outbox.Message{Topic: "orders", Key: key, Payload: []byte(strconv.Itoa(next[key])), Headers: headers}
		}
		committed, refused := int64(len(msgs)), int64(0)
		if random.IntN(3) == 0 {
			msgs, refused = append(msgs, outbox.Message{Topic: "nobody's", Payload: []byte("refused")}), 1
		}
		whole, part := random.IntN(10) == 0, random.IntN(10) == 0
		err = p.transact(work, msgs, whole, part)
		switch {
		case err == nil:
			last = next
			p.committed.Add(committed)
			p.refused.Add(refused)
		case !whole || !errors.Is(err, errRollBack):
			return last, err
		}
	}
}

// transact enqueues messages. With part it first enqueues copies, and rolls them back to a savepoint.
// With whole it rolls everything back, and returns errRollBack.
func (p *path) transact(ctx context.Context, msgs []outbox.Message, whole, part bool) error {
	tx, err := p.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if part {
		_, saved := tx.ExecContext(ctx, `SAVEPOINT part`)
		enqueued := p.outbox.Enqueue(ctx, tx, slices.Clone(msgs)...)
		_, undone := tx.ExecContext(ctx, `ROLLBACK TO SAVEPOINT part`)
		if err := errors.Join(saved, enqueued, undone); err != nil {
			return err
		}
	}
	if err := p.outbox.Enqueue(ctx, tx, msgs...); err != nil {
		return err
	}
	if whole {
		return errRollBack
	}
	return tx.Commit()
}

// contextless: the end of the context is none of the errors.
func contextless(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// excuse takes what a killed consumer had in hand, and had no effect yet, out of the order,
// where the broker hands it out behind what came later.
func (p *path) excuse() {
	p.t.Helper()
	inHand := brokers[p.broker].inHand
	if inHand == nil {
		return
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), programs.Patience)
	defer cancel()
	ids, err := inHand(ctx, p.at.From)
	if err != nil {
		p.t.Fatalf("ask what the consumer had in hand: %v", err)
	}
	rows, err := p.pool.Query(ctx, `SELECT id FROM unnest($1::uuid[]) AS id WHERE NOT EXISTS (SELECT FROM effect WHERE effect.id = id.id)`, ids)
	if err != nil {
		p.t.Fatal(err)
	}
	late, err := pgx.CollectRows(rows, pgx.RowTo[uuid.UUID])
	if err != nil {
		p.t.Fatal(err)
	}
	for _, id := range late {
		p.excused[id] = true
	}
}

// check compares all effects with what was committed.
func (p *path) check() {
	p.t.Helper()
	type effect struct {
		ID  uuid.UUID
		Key string
		N   int
	}
	rows, err := p.db.QueryContext(p.t.Context(), `SELECT id, message_key, n FROM effect ORDER BY seq`)
	if err != nil {
		p.t.Fatal(err)
	}
	defer rows.Close()
	times, latest := map[string]map[int]int{}, map[string]int{}
	for rows.Next() {
		var e effect
		if err := rows.Scan(&e.ID, &e.Key, &e.N); err != nil {
			p.t.Fatal(err)
		}
		if times[e.Key] == nil {
			times[e.Key] = map[int]int{}
		}
		times[e.Key][e.N]++
		if e.N > p.last[e.Key] {
			p.t.Errorf("key %s: number %d had an effect and was never committed", e.Key, e.N)
		}
		if p.excused[e.ID] || brokers[p.broker].unordered {
			continue
		}
		if e.N < latest[e.Key] {
			p.t.Errorf("key %s: the effect of %d came after that of %d", e.Key, e.N, latest[e.Key])
		}
		latest[e.Key] = e.N
	}
	if err := rows.Err(); err != nil {
		p.t.Fatal(err)
	}
	for key, last := range p.last {
		for n := 1; n <= last; n++ {
			if times[key][n] != 1 {
				p.t.Errorf("key %s: number %d had its effect %d times", key, n, times[key][n])
			}
		}
	}
}
