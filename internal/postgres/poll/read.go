package poll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/numset"
)

// errWentBack means that the database has lost commits which this relay may have read, or
// that another database has taken its place. The relay must load the state again.
var errWentBack = errors.New("the database crashed or failed over, and may have lost recent commits: the relay reads its state again")

var (
	errIsolation = errors.New("this role's sessions do not run single statements at READ COMMITTED: set default_transaction_isolation to 'read committed'")
	errReplaced  = errors.New("this relay could not see all messages for a time, or the message table was replaced, or the database failed over: the relay reads its state again")
)

// readSQL reads the message table in one statement, so its rows and its snapshot belong together.
// It runs in a transaction of its own that has no id yet. It returns:
//   - One row with the snapshot, the server's clock, the origin of the table's sequence, and the
//     transaction that wrote the row with number reader.doneSeq.
//   - The rows of the missing numbers ({missing}).
//   - The rows of a range of numbers.
//
// The row with the snapshot is absent on a standby, and if the lease's mark is gone or outdated. It is
// also absent if the statement may not see every message ({proven}).
//
// The statement computes nothing for a message's row. That would cost as much as reading the
// row.
const readSQL = `
	SELECT 0::bigint, pg_current_snapshot()::text, '00000000-0000-0000-0000-000000000000'::uuid, coalesce({origin}::text, ''),
		coalesce((SELECT xid::text FROM {log} WHERE seq = $7), ''), '', NULL::json, ''::bytea,
		clock_timestamp(), NULL::timestamptz, NULL::timestamptz{no xid}
	WHERE NOT pg_is_in_recovery() AND EXISTS (SELECT FROM {mark} WHERE route = $1 AND shard = $2 AND token = $3::text::uuid AND NOT outdated) AND {proven}{missing}
	UNION ALL (SELECT {columns} FROM {log} WHERE seq BETWEEN $4 AND $5 ORDER BY seq LIMIT $6)`

// missingSQL reads the rows of missing numbers. It is left out if no number is missing.
// Without it, the server uses one plan for all values after five pages. With it, the server
// plans most pages again, which takes longer than reading a few hundred rows.
const missingSQL = `
	UNION ALL (SELECT {columns} FROM {log} WHERE seq = ANY ($8::bigint[]) ORDER BY seq)`

// readColumns are the columns of a message. The first row has the snapshot in place of the
// topic. {xid} is the id of the message's transaction. It is left out if it is not needed.
var readColumns = postgres.LogList + `{xid}`

// whyNoSnapshotSQL finds out why the row with the snapshot was absent.
const whyNoSnapshotSQL = `SELECT pg_is_in_recovery(), EXISTS (SELECT FROM {cursor} WHERE route = $1 AND shard = $2 AND token = $3::text::uuid),
	(SELECT outdated FROM {mark} WHERE route = $1 AND shard = $2 AND token = $3::text::uuid)`

// reader reads one shard's message table under one lease.
type reader struct {
	db      postgres.DB
	schema  postgres.Schema
	route   string
	shard   int
	token   uuid.UUID
	pageSQL string // reads a range
	gapsSQL string // reads a range and missing numbers
	// proofSQL reads the same with transaction ids. It also proves that a number without a
	// row may be dead.
	proofSQL         string
	whyNoSnapshotSQL string
	decoder          decoder
	// needProof makes the next page use proofSQL, because some missing numbers look dead.
	needProof bool
	// ownTx makes each statement begin a transaction of its own. Single statements are not
	// READ COMMITTED in this role's sessions.
	ownTx      bool
	rowsHidden *atomic.Bool  // see Store.rowsHidden
	places     chan struct{} // for the reads of all routes on this shard
	doneSeq    int64         // a number that counts as done; each statement looks at its row
	tail       int64         // the lease's; it tells how many rows to expect
}

func newReader(db postgres.DB, schema postgres.Schema, route string, shard int, token uuid.UUID) *reader {
	return &reader{db: db, schema: schema, route: route, shard: shard, token: token,
		whyNoSnapshotSQL: strings.NewReplacer("{cursor}", schema.Table("cursor"), "{mark}", schema.Table("mark")).Replace(whyNoSnapshotSQL)}
}

// buildSQL builds the statements. They name the message table by the OID that it had when the lease
// was taken. The lease calls buildSQL before its first read.
func (r *reader) buildSQL(log uint32) {
	sees := r.schema.Sees(r.shard, log)
	fill := func(proven, missing, noXid, xid string) string {
		return r.schema.LogSQL(strings.NewReplacer(
			"{columns}", strings.ReplaceAll(readColumns, "{xid}", xid),
			"{no xid}", noXid,
			"{proven}", proven,
			"{mark}", r.schema.Table("mark"),
		).Replace(strings.ReplaceAll(readSQL, "{missing}", missing)), r.shard)
	}
	r.pageSQL, r.gapsSQL = fill(sees, "", "", ""), fill(sees, missingSQL, "", "")
	r.proofSQL = fill(sees+" AND "+r.schema.Owns(r.shard), missingSQL, ", '0'::xid8", ", xid")
}

// readResult is the result of one statement.
type readResult struct {
	rows     []storage.Delivery // in order of number
	xids     map[int64]uint64   // transaction ids by number, if the caller asked for them
	snapshot *snapshot
	origin   int64
	// doneXid is the transaction that wrote the row with number reader.doneSeq. 0 if there is
	// no row.
	doneXid  uint64
	moreRows bool // the range may have more rows
	// stopped is true if the statement was stopped, because all its rows would take too much
	// memory. rows holds the first ones. The other numbers were not looked for.
	stopped bool
	// proven is true if a number without a row really has none. Then only the transaction
	// that drew the number can still write the row.
	proven bool
}

// readsAtOnce limits the reads of one shard. Hundreds of routes would otherwise all wait for the pool,
// and on a slow link the renewals of their leases would run out of time behind them.
const readsAtOnce = 8

func (r *reader) takePlace(ctx context.Context) error {
	select {
	case r.places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *reader) leavePlace() { <-r.places }

// read looks for the given numbers, and for at most limit rows of the range. With withXids it
// also returns transaction ids, and only then is the result proven.
func (r *reader) read(ctx context.Context, numbers []int64, in numset.Range, limit int, withXids bool) (readResult, error) {
	if err := r.takePlace(ctx); err != nil {
		return readResult{}, err
	}
	defer r.leavePlace()
	result, err := r.readOnce(ctx, numbers, in, limit, withXids)
	if errors.Is(err, errIsolation) && !r.ownTx {
		r.ownTx = true
		result, err = r.readOnce(ctx, numbers, in, limit, withXids)
	}
	return result, err
}

func (r *reader) readOnce(ctx context.Context, numbers []int64, in numset.Range, limit int, withXids bool) (readResult, error) {
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	limit = min(limit, r.decoder.rowsPerPage())
	args := []any{binaryResults, r.route, r.shard, r.token.String(), in.First, in.Last, limit, r.doneSeq}
	sql := r.pageSQL
	if withXids || len(numbers) > 0 {
		if sql = r.gapsSQL; withXids {
			sql = r.proofSQL
		}
		if numbers == nil {
			numbers = []int64{} // nil would be NULL, not an empty array
		}
		args = append(args, numbers)
	}
	var db postgres.Querier = r.db
	if r.ownTx {
		tx, err := pgtx.Begin(reading, r.db, pgtx.Read, pgtx.Patience)
		if err != nil {
			return readResult{}, fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
		}
		defer tx.Rollback(context.WithoutCancel(ctx)) // the transaction has changed nothing
		db = tx
	}
	rows, err := db.Query(reading, sql, args...)
	if err != nil {
		return readResult{}, fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
	}
	defer rows.Close()
	r.decoder.begin(len(numbers) + int(min(int64(limit), max(r.tail-in.First+1, 0))))
	for rows.Next() {
		if err := r.decoder.addRow(rows); err != nil {
			return readResult{}, fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
		}
		if r.decoder.pageFull() {
			cancel() // closes the connection, but saves the memory and the time for the rest
			result := r.decoder.end()
			result.moreRows = true
			result.stopped = true
			result.proven = withXids
			return result, nil
		}
	}
	if err := rows.Err(); err != nil {
		return readResult{}, fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
	}
	result := r.decoder.end()
	if result.snapshot == nil {
		rows.Close()
		return readResult{}, r.whyNoSnapshot(ctx, db)
	}
	first, _ := slices.BinarySearchFunc(result.rows, in.First, func(d storage.Delivery, n int64) int { return cmp.Compare(d.Seq, n) })
	result.moreRows = limit > 0 && len(result.rows)-first == limit
	result.proven = withXids
	return result, nil
}

// whyNoSnapshot returns the reason why the row with the snapshot was absent. db must be where
// the statement ran, since another session may have another isolation level.
func (r *reader) whyNoSnapshot(ctx context.Context, db postgres.Querier) error {
	var standby, ours bool
	var outdated *bool
	err := db.QueryRow(ctx, r.whyNoSnapshotSQL, r.route, r.shard, r.token.String()).Scan(&standby, &ours, &outdated)
	switch {
	case err != nil:
		return fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
	case standby:
		return postgres.ErrStandby
	case !ours && (outdated == nil || !*outdated): // an outdated lease may be revoked, which its next settle tells
		return storage.ErrFenced
	case outdated == nil:
		return errWentBack
	case *outdated:
		return coverage.ErrOutdated
	}
	return r.whyUnproven(ctx, db)
}

// whyUnproven returns the reason why a statement may not have seen every message. The caller
// has checked that the lease still holds.
func (r *reader) whyUnproven(ctx context.Context, db postgres.Querier) error {
	isolation, err := postgres.Isolation(ctx, db)
	switch {
	case err != nil:
		return fmt.Errorf("read the message table of shard %d: %w", r.shard, err)
	case isolation != "read committed":
		return errIsolation
	}
	r.rowsHidden.Store(true)
	if err := postgres.CheckServer(ctx, db, r.schema); err != nil {
		return err
	}
	if err := postgres.CheckLog(ctx, db, r.schema, r.shard); err != nil {
		return err
	}
	return errReplaced
}

// Reload implements storage.Lease. It has its own reader, because Receive runs at the same time.
func (l *lease) Reload(ctx context.Context, seqs []int64) ([]storage.Delivery, error) {
	if l.reloader == nil {
		r := l.reader
		l.reloader = newReader(r.db, r.schema, r.route, r.shard, r.token)
		l.reloader.rowsHidden, l.reloader.places = r.rowsHidden, r.places
		l.reloader.buildSQL(l.cursor.Log)
	}
	seqs = seqs[:min(len(seqs), l.reloader.decoder.rowsPerPage())]
	for begun := time.Now(); ; backoff.Pause(ctx, l.store.cfg.MinInterval) {
		got, err := l.reloader.read(ctx, seqs, numset.Range{First: 1, Last: 0}, 0, false)
		switch {
		case err != nil:
			return nil, err
		case got.origin != l.cursor.Origin:
			return nil, errAltered
		case len(got.rows) < len(seqs) && !got.stopped && l.store.cfg.Stream != nil && time.Since(begun) < maxWaitVisible:
			continue // see awaitVisible
		}
		for i := range got.rows {
			got.rows[i].Again = got.rows[i].Seq <= l.cursor.Pos
		}
		return got.rows, nil
	}
}
