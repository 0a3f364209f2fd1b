package sqlstore

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// In doubt, repeat. After somebody has reset a message table, new messages get numbers that count as
// sent. Nothing tells them from the old ones, so every route reads the whole table again.

const (
	// farSQL is above every real number. A position or a parked row beyond it was written by hand.
	farSQL = `4611686018427387903`

	// numbersInUseSQL returns the rows of the message table, and the highest numbers of the positions
	// and of the parked messages. ?1 shard, ?2 the position of a lease.
	numbersInUseSQL = `SELECT count(*), coalesce(min(seq), 1), coalesce(max(seq), 0),
	(SELECT coalesce(max(pos), 0) FROM (SELECT pos FROM postrider_cursor WHERE shard = ?1 UNION SELECT ?2) AS c WHERE pos < ` + farSQL + `),
	(SELECT coalesce(max(seq), 0) FROM postrider_parked WHERE shard = ?1 AND seq < ` + farSQL + `) FROM {log} WHERE seq > 0`

	// renumberParkedSQL gives numbers above ?2 to parked messages whose number another message has now.
	// A row without a copy has no id. It is the same message if key and time fit.
	renumberParkedSQL = `UPDATE postrider_parked {sqlite}SET seq = ?2 + taken.n FROM ` + takenSQL + `{mysql}JOIN ` + takenSQL + ` SET seq = ?2 + taken.n{end}
	WHERE postrider_parked.arrival = taken.arrival`
	takenSQL = `(
		SELECT p.arrival, row_number() OVER (ORDER BY p.seq) AS n FROM postrider_parked AS p JOIN {log} AS l USING (seq)
		WHERE p.shard = ?1 AND NOT coalesce(p.id = l.id, p.state IN ('blocked', 'pending') AND p.key = l.key AND l.created_at <= p.changed_at)
	) AS taken`

	setLastNumberSQL = `{sqlite}DELETE FROM sqlite_sequence WHERE name = '{log}'; INSERT INTO sqlite_sequence VALUES ('{log}', ?1)
	{mysql}INSERT INTO postrider_counter (shard, last_seq) VALUES ({shard}, ?1) {upsert shard} last_seq = ?1{end}`

	parkedNumbersSQL = `SELECT c.route, coalesce(p.seq, 0) FROM postrider_cursor AS c LEFT JOIN postrider_parked AS p USING (route, shard)
	WHERE c.shard = ? ORDER BY 1, 2`

	// readAgainSQL also ends the route's lease. ?1 route, ?2 shard, ?3 position, ?4 unsettled numbers,
	// ?5 the lowest number in the message table.
	readAgainSQL = `UPDATE postrider_cursor SET token = token + 1, pos = ?3, unsettled = ?4, started = {least}(started, ?5 - 1), topics_from = {least}(topics_from, ?5 - 1)
	WHERE route = ?1 AND shard = ?2`
)

// wentBack describes a message table whose numbers have begun again. It needs no SQL from the operator.
func wentBack(route string, shard int, last, pos int64) admin.Damage {
	return storefindings.TableReset(route, shard, last, pos)
}

// checkNumbers repairs a message table that was reset during the lease, and then returns an error
// that says so. Soon the sequence may have passed the position, and then nothing shows the reset.
func (l *lease) checkNumbers(ctx context.Context, seen LogVersion) error {
	l.mu.Lock()
	pos := l.pos
	l.mu.Unlock()
	last := seen.Last
	if last >= pos {
		return nil
	}
	// The version may be older than the position.
	if err := l.reads.QueryRowContext(ctx, logSQL(lastNumberSQL, l.claim.Shard)).Scan(&last); err != nil || last >= pos {
		return err
	}
	err := l.write(ctx, func(ctx context.Context, tx *transaction) error {
		n, err := sqltx.Affected(tx.ExecContext(ctx, lockLeaseSQL, l.claim.Route, l.claim.Shard, l.token))
		if err != nil {
			return err
		}
		if n == 0 {
			return storage.ErrFenced
		}
		return l.repairNumbers(ctx, tx, last, pos)
	})
	if err != nil {
		return err
	}
	return l.repaired
}

// repairNumbers moves the sequence, which was seen at last, past all numbers in use. It repairs all
// routes of the shard, because afterwards nothing shows the reset. It sets l.repaired.
func (l *lease) repairNumbers(ctx context.Context, tx *transaction, last, pos int64) error {
	shard := l.claim.Shard
	if err := tx.lock(ctx, lockShardSQL+lockCounterSQL, shard); err != nil {
		return err
	}
	var count, lowest, highest, read, parked int64
	if err := tx.QueryRowContext(ctx, logSQL(numbersInUseSQL, shard), shard, pos).Scan(&count, &lowest, &highest, &read, &parked); err != nil {
		return fmt.Errorf("read the numbers in use: %w", err)
	}
	var now int64 // the sequence may have moved since it was seen
	if err := tx.QueryRowContext(ctx, logSQL(lastNumberSQL, shard)).Scan(&now); err != nil {
		return fmt.Errorf("read the last number of the message table: %w", err)
	}
	top := max(now, highest, read, parked)
	if highest > now && highest >= max(read, pos) {
		count = 0 // only the sequence was set back, and the numbers go on after the highest row
	} else {
		moved, err := sqltx.Affected(tx.ExecContext(ctx, logSQL(renumberParkedSQL, shard), shard, top))
		if top += moved; err == nil {
			err = readAgain(ctx, tx, shard, top, lowest, highest)
		}
		if err == nil {
			err = tx.coverage().SaveShard(ctx, shard, "") // it was about the messages that had the numbers before
		}
		if err != nil {
			return fmt.Errorf("send the messages again: %w", err)
		}
	}
	_, err := tx.ExecContext(ctx, logSQL(setLastNumberSQL, shard), top)
	if err != nil {
		return fmt.Errorf("set the sequence: %w", err)
	}
	l.repaired = &storage.ShardError{Err: fmt.Errorf("%s: the relay has repaired this, and all routes read %d messages again (some of them may arrive twice)",
		storefindings.TableResetText(l.claim.Route, shard, last, pos), count)}
	return nil
}

// readAgain sets all positions of the shard to pos. For each route, the numbers from lowest to
// highest become unsettled, unless it has parked them.
func readAgain(ctx context.Context, tx *transaction, shard int, pos, lowest, highest int64) error {
	unsettled := map[string]*numset.Set{}
	err := sqltx.EachRow(ctx, tx, parkedNumbersSQL, []any{shard}, func(scan func(...any) error) error {
		var route string
		var seq int64
		err := scan(&route, &seq)
		if unsettled[route] == nil {
			unsettled[route] = new(numset.Set)
			unsettled[route].Add(lowest, highest)
		}
		unsettled[route].Remove(seq, seq)
		return err
	})
	for route, numbers := range unsettled {
		if err == nil {
			_, err = tx.ExecContext(ctx, readAgainSQL, route, shard, pos, encodeNumbers(*numbers), lowest)
		}
	}
	return err
}
