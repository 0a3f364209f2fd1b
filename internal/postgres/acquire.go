package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	// heldSQL tells whether another owner has the lease, and whether that lease ends later
	// than any relay asks for.
	heldSQL = `SELECT route, lease_until > clock_timestamp() AND owner <> $3, lease_until > clock_timestamp() + interval '1 day' + $4 * interval '1 microsecond',
			owner, lease_until::text FROM {s}.cursor WHERE route = ANY ($1::text[]) AND shard = $2`

	// In the statements that take leases, $1 has a record w for each route. $2 is the owner, and $3
	// the length of the lease.
	claimSQL        = ` AS w (token uuid, topics text[], alive boolean, retention bigint, destination text, hold boolean)`
	leaseColumnsSQL = `token, owner, lease_until, inbox_retention, destination, on_failure, described_by`
	leaseValuesSQL  = `w.token, $2::text, clock_timestamp() + $3 * interval '1 microsecond', w.retention, w.destination, CASE WHEN w.hold THEN 'hold' ELSE 'release' END, $2`
	takenSQL        = ` RETURNING route, token, ctid::text, pos, unsettled::text, deaths, clock_timestamp(), started, topics_from, {origin},
		array_remove(topics, NULL), covered_to, coalesce(coverage::text, '')`

	// createSQL begins after the numbers that were cleaned away. Nothing is left of them. All relays
	// insert in the same order, and before they lock other rows. So they do not deadlock.
	createSQL = `INSERT INTO {s}.cursor (route, shard, pos, started, topics_from, topics, ` + leaseColumnsSQL + `)
		SELECT key, {shard}, low, low, low, w.topics, ` + leaseValuesSQL + ` FROM jsonb_each($1::jsonb), jsonb_to_record(value)` + claimSQL + `,
			greatest(0, (SELECT low FROM {s}.retention WHERE shard = {shard} AND low <= (SELECT last_value FROM {seq}))) AS low
		ORDER BY key ON CONFLICT (route, shard) DO NOTHING` + takenSQL

	freeSQL  = namedSQL + ` AND (c.lease_until <= clock_timestamp() OR c.owner = $2::text)`
	leaseSQL = `UPDATE {s}.cursor AS c SET (` + leaseColumnsSQL + `, deaths) = (SELECT ` + leaseValuesSQL + `,
				CASE WHEN c.lease_until = '-infinity' THEN 0 WHEN w.alive AND c.owner = $2 THEN c.deaths ELSE c.deaths + 1 END
			FROM jsonb_to_record($1::jsonb -> c.route)` + claimSQL + `),
		checked = least(c.checked, c.pos), seen = ` + seenHereSQL + ` WHERE `

	// takeSQL waits for a settle that is under way with the old token.
	takeSQL = leaseSQL + freeSQL + takenSQL
	// takeSharedSQL waits for nobody. It also skips routes with parked messages, whose state can take long to load.
	takeSharedSQL = leaseSQL + `ctid = ANY (ARRAY(SELECT ctid FROM {s}.cursor AS c WHERE ` + freeSQL + ` AND NOT ` + anyParkedSQL + ` FOR NO KEY UPDATE SKIP LOCKED))` + takenSQL
)

// sharedLockWait is how long the work for many leases waits for a lock that it cannot skip, such
// as that of a row which is being inserted.
const sharedLockWait = 100 * time.Millisecond

// request is one call of Acquire.
type request struct {
	claim    storage.Claim
	earlier  *Stood
	exists   bool // the cursor's row
	unserved bool // see coverage.Cursor
}

// answer is the result of a request.
type answer struct {
	cursor *Cursor
	err    error
}

// taker takes leases whose claims agree in these fields.
type taker struct {
	schema Schema
	shard  int
	owner  string
	ttl    time.Duration
	start  storage.Start
	shared bool // it works for a batch, and leaves out what could delay that
}

// Acquire takes the lease on one shard of one route and loads its state. earlier is the result of
// [Cursor.Stood] for this process's previous Cursor on the shard, or nil if there was none.
//
// The error is storage.ErrHeld if another owner holds the lease, and wraps ErrNoSchema if the message
// table is missing. A *storage.ShardError describes either a problem that an operator must repair
// first, or one that Acquire has just repaired itself. After the repair, the next call succeeds.
func Acquire(ctx context.Context, db DB, schema Schema, claim storage.Claim, earlier *Stood) (*Cursor, error) {
	t := taker{schema: schema, shard: claim.Shard, owner: claim.Owner, ttl: claim.TTL, start: claim.Start}
	r := request{claim: claim, earlier: earlier}
	a, err := batching.Do(ctx, queueOf(db), t, r,
		func(ctx context.Context, all []request) map[int]answer { return t.together(ctx, db, all) },
		func() (answer, error) { return t.alone(ctx, db, r) })
	switch {
	case err != nil:
		return nil, acquireError(claim, err)
	case a.err == nil && a.cursor.repaired != nil: // an error is the way to the relay's log, and to status
		return nil, errors.Join(&storage.ShardError{Err: a.cursor.repaired}, a.cursor.Close(ctx))
	case a.err == nil:
		claim.Request.Grant(a.cursor.claim.Topics)
	}
	return a.cursor, a.err
}

func acquireError(claim storage.Claim, err error) error {
	return fmt.Errorf("acquire shard %d of route %s: %w", claim.Shard, claim.Route, err)
}

func (t taker) alone(ctx context.Context, db DB, r request) (answer, error) {
	route := r.claim.Route
	wanted := map[string]*request{route: &r}
	refused, err := t.removeHeld(ctx, db, wanted)
	if err != nil || len(wanted) == 0 {
		return answer{err: refused[route]}, err
	}
	var taken map[string]*Cursor
	at := RouteShard{Route: route, Shard: t.shard}
	err = t.schema.lockingCursor(ctx, db, at, func() error {
		return t.schema.takeOver(ctx, db, at, t.ttl, func(tx pgx.Tx) (err error) {
			taken, err = t.take(ctx, db, tx, wanted)
			return err
		})
	})
	if taken[route] == nil {
		return answer{err: storage.ErrHeld}, err
	}
	return answer{cursor: taken[route]}, err
}

// together answers those requests that one quick transaction can serve.
func (t taker) together(ctx context.Context, db DB, all []request) map[int]answer {
	t.shared = true
	wanted, index := map[string]*request{}, map[string]int{}
	for i, r := range all { // of two requests for one route, the first is left out
		wanted[r.claim.Route], index[r.claim.Route] = &r, i
	}
	refused, err := t.removeHeld(ctx, db, wanted)
	answers := map[int]answer{}
	for route, why := range refused {
		answers[index[route]] = answer{err: why}
	}
	if err != nil || len(wanted) == 0 {
		return answers
	}
	var taken map[string]*Cursor
	err = pgtx.Run(ctx, db, takeoverMode(sharedLockWait).With(byIndexSQL), t.ttl, func(tx pgx.Tx) (err error) {
		taken, err = t.take(ctx, db, tx, wanted)
		return err
	})
	for route, c := range taken {
		answers[index[route]] = answer{cursor: c}
		if err != nil { // The commit may have succeeded. The same claim again would count as a crash.
			answers[index[route]] = answer{err: acquireError(c.claim, err)}
		}
	}
	return answers
}

// removeHeld removes the routes that another owner holds, and returns their errors. It locks nothing.
func (t taker) removeHeld(ctx context.Context, db DB, wanted map[string]*request) (map[string]error, error) {
	rows, err := db.Query(ctx, t.schema.SQL(heldSQL), slices.Collect(maps.Keys(wanted)), t.shard, t.owner, t.ttl.Microseconds())
	if err != nil {
		return nil, err
	}
	refused := map[string]error{}
	var held, tooLong bool
	var route, owner, until string
	_, err = pgx.ForEachRow(rows, []any{&route, &held, &tooLong, &owner, &until}, func() error {
		r := wanted[route]
		if r.exists, r.unserved = true, owner == ""; !held {
			return nil
		}
		if refused[route] = storage.ErrHeld; tooLong {
			refused[route] = &storage.ShardError{Err: acquireError(r.claim, fmt.Errorf("%q has the lease until %s, longer than any relay requests; if no relay uses it, run: "+
				"UPDATE %s SET lease_until = '-infinity' WHERE route = '%s' AND shard = %d", owner, until, t.schema.Table("cursor"), quoteLiteral(route), t.shard))}
		}
		return nil
	})
	maps.DeleteFunc(wanted, func(route string, _ *request) bool { return refused[route] != nil })
	return refused, err
}

// take writes the cursors' rows, and then reads their state. It returns the cursors that it has got,
// by route, and none with an error.
func (t taker) take(ctx context.Context, db DB, tx pgx.Tx, wanted map[string]*request) (map[string]*Cursor, error) {
	taken, err := t.write(ctx, db, tx, createSQL, wanted, func(r *request) bool { return !r.exists })
	if err != nil {
		return nil, err
	}
	if err := t.begin(ctx, tx, taken, wanted); err != nil {
		return nil, err
	}
	statement := takeSQL
	if t.shared {
		statement = takeSharedSQL
	}
	old, err := t.write(ctx, db, tx, statement, wanted, func(r *request) bool { return taken[r.claim.Route] == nil })
	if maps.Copy(taken, old); err != nil || len(taken) == 0 {
		return nil, err
	}
	if err := t.loadState(ctx, tx, taken); err != nil {
		return nil, err
	}
	for _, c := range taken {
		c.lastState.pos, c.lastState.unsettled = c.Pos, c.Unsettled.Clone()
	}
	if err := t.setTopics(ctx, tx, taken, wanted); err != nil {
		return nil, err
	}
	return taken, nil
}

// write runs a statement that takes leases, for the chosen requests.
func (t taker) write(ctx context.Context, db DB, tx pgx.Tx, statement string, wanted map[string]*request, chosen func(*request) bool) (map[string]*Cursor, error) {
	records, taken := map[string]any{}, map[string]*Cursor{}
	for route, r := range wanted {
		if chosen(r) {
			records[route] = r.record()
		}
	}
	object, err := json.Marshal(records)
	if err != nil || len(records) == 0 {
		return taken, err
	}
	deadline := time.Now().Add(t.ttl)
	rows, err := tx.Query(ctx, t.schema.LogSQL(statement, t.shard), string(object), t.owner, t.ttl.Microseconds())
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		c := &Cursor{pool: db, schema: t.schema, deadline: deadline, Gaps: map[int64]numset.Set{}, gapStarts: map[int64]int64{}, Closed: map[string]int{}}
		var route, unsettled string
		if err := rows.Scan(&route, &c.token, &c.ctid, &c.Pos, &unsettled, &c.deaths, &c.takenAt, &c.lastState.started, &c.lastState.topicsFrom, &c.Origin,
			&c.coverage.Topics, &c.coverage.CoveredTo, &c.coverage.Stored); err != nil {
			return nil, err
		}
		if c.Unsettled, err = parseMultirange(unsettled); err != nil {
			return nil, err
		}
		c.removeInvalid(&c.Unsettled)
		c.claim, taken[route] = wanted[route].claim, c
	}
	return taken, rows.Err()
}

// record returns the record of claimSQL, with a new token.
func (r *request) record() map[string]any {
	c := &r.claim
	w := map[string]any{"token": uuid.New(), "topics": c.Topics, "alive": c.Alive, "retention": int64(c.InboxRetention), "destination": errorText(c.To), "hold": c.Hold}
	if planted.Is(planted.NoToken) {
		w["token"] = uuid.UUID{byte(c.Shard)}
	}
	return w
}
