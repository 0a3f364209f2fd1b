package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/clean"
)

// Gaps are safe only while the sequence issues numbers in order, and each after its transaction has an id. So
// the sequence has CACHE 1. A shard stops if the sequence gets a cache or is reset below a row, if the default
// of seq or xid changes, or if a row has a number that the sequence never issued.

// inspectSQL reads what somebody may have changed about one shard's message table.
//
// The statement takes its snapshot first and reads the sequence afterwards. So the sequence had
// already given out the number of every row that the statement sees. The statement reads no part
// of the index that may be full of dead rows. It compares the defaults as the server prints them.
// The search path changes that text, but it changes both sides alike.
const inspectSQL = `SELECT s.seqincrement, s.seqcache, s.seqcycle, s.seqmax, seq.last_value,
		replace(regexp_replace(` + defaultOfSQL + `'seq')), '\s+', ' ', 'g'), 'pg_catalog.', ''),
		'nextval( CASE WHEN (pg_current_xact_id() IS NOT NULL) THEN ' || '''' || replace(s.seqrelid::regclass::text, '''', '''''') || '''::regclass ELSE NULL::regclass END)',
		replace(` + defaultOfSQL + `'xid')), 'pg_catalog.', ''),
		(SELECT min(seq) FROM {log} WHERE seq <= 0), (SELECT max(l.seq) FROM {log} AS l WHERE l.seq > seq.last_value)
	FROM {seq} AS seq
	JOIN pg_catalog.pg_sequence AS s ON s.seqrelid = {seqname}::regclass`

// defaultOfSQL reads the default of a column. The column's name and two brackets must follow.
// Joins would take longer to plan.
const defaultOfSQL = `(SELECT pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef WHERE adrelid = {logname}::regclass
	AND adnum = (SELECT attnum FROM pg_catalog.pg_attribute WHERE attrelid = {logname}::regclass AND attname = `

// minNumbersLeft is how few numbers may be left before Inspect reports it. At a million a second
// they last an hour.
const minNumbersLeft = 1 << 32

// Inspect looks for manual changes to a shard's message table. Each problem comes with the
// statement that repairs it. If a problem's Stops is true, relays would miss messages.
func Inspect(ctx context.Context, db Querier, schema Schema, shard int) ([]admin.Damage, error) {
	_, problems, err := inspectTable(ctx, db, schema, shard)
	if err != nil || problems != nil {
		return problems, err // the next statement might not read the message table
	}
	var increment, cache, largest, last int64
	var cycle bool
	var expected string
	var number, xid *string
	var negative, highest *int64
	err = db.QueryRow(ctx, schema.LogSQL(inspectSQL, shard)).Scan(&increment, &cache, &cycle, &largest, &last, &number, &expected, &xid, &negative, &highest)
	if err != nil {
		return nil, fmt.Errorf("inspect the message table of shard %d: %w", shard, err)
	}
	report := func(p admin.Damage) { problems = append(problems, p) }
	table := schema.messageTable(shard)
	if increment != 1 || cache != 1 || cycle {
		report(table.SequenceAltered(increment, cache, cycle))
	}
	switch {
	case largest != math.MaxInt64:
		report(table.SequenceLimited(largest))
	case last > math.MaxInt64-minNumbersLeft:
		report(table.SequenceExhausted(largest-last, schema.lowerSequenceScript(shard)))
	}
	draw := "nextval(CASE WHEN pg_current_xact_id() IS NOT NULL THEN " + schema.sequenceLiteral(shard) + "::regclass END)"
	switch {
	case number == nil:
		report(table.NoDefault("seq", draw))
	case *number != expected:
		report(table.WrongDefault("seq", *number, draw))
	}
	switch {
	case xid == nil:
		report(table.NoDefault("xid", "pg_current_xact_id()"))
	case *xid != "pg_current_xact_id()":
		report(table.WrongDefault("xid", *xid, "pg_current_xact_id()"))
	}
	if negative != nil {
		report(table.NumbersTooLow(*negative, schema.repairScript(shard)))
	}
	switch {
	case highest == nil:
	case *highest >= FarNumber && last < FarNumber:
		report(table.NumbersTooHigh(*highest, schema.repairScript(shard)))
	default:
		report(table.SequenceBehindRows(last, *highest, schema.repairScript(shard)))
	}
	return problems, nil
}

func (s Schema) messageTable(shard int) storefindings.MessageTable {
	return storefindings.MessageTable{Shard: shard, Name: s.Log(shard), Sequence: s.LogSequence(shard)}
}

// CheckLog returns an error if Inspect finds a problem in the shard's message table that would make
// relays miss messages.
func CheckLog(ctx context.Context, db Querier, schema Schema, shard int) error {
	problems, err := Inspect(ctx, db, schema, shard)
	if err != nil {
		return err
	}
	return stoppingError(problems)
}

func logError(p admin.Damage) error { return &storage.ShardError{Err: errors.New(problemText(p))} }

// problemText returns the problem for an error. A log would cut a long script off, so it is left out.
func problemText(p admin.Damage) string {
	if len(p.Mend) > clean.MaxErrorText/2 {
		return p.Text + "; 'postrider status' prints the SQL that fixes it"
	}
	return p.String()
}

func (s Schema) wentBack(route string, shard int, tail, pos int64) admin.Damage {
	mend := s.repairScript(shard)
	if pos >= FarNumber { // nothing tells how far the route had come, so it reads everything again
		mend = fmt.Sprintf("UPDATE %s SET pos = 0, started = 0, topics_from = 0, unsettled = '{}', token = gen_random_uuid() WHERE route = %s AND shard = %d AND pos >= %d",
			s.Table("cursor"), EscapeLiteral(route), shard, int64(FarNumber))
	}
	return s.messageTable(shard).SequenceBehindRoute(route, tail, pos, mend)
}
