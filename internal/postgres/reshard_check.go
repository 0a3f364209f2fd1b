package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/text/phrase"
)

// This file has the conditions of a split, and its preview. In the statements, $1 is the quoted schema, and $2 has the
// names of the parents.

const (
	parentsSQL = `SELECT oid FROM pg_class WHERE relnamespace = $1::text::regnamespace AND relname::text = ANY ($2::text[])`

	// notOwnedSQL lists what the split changes, and this role does not own. $3 has the functions that it replaces.
	notOwnedSQL = `SELECT pg_describe_object(tableoid, oid, 0) FROM pg_class WHERE relnamespace = $1::text::regnamespace AND NOT pg_has_role(relowner, 'USAGE')
			AND relname::text = ANY ($2::text[] || '{meta,cursor,gap,mark,parked,retention,receipt,audit,audit_part,messages,wake_budget}')
		UNION ALL SELECT 'function ' || oid::regproc FROM pg_proc
			WHERE pronamespace = $1::text::regnamespace AND ` + signatureSQL + ` = ANY ($3::text[]) AND NOT pg_has_role(proowner, 'USAGE')`

	// missingGrantsSQL returns the statements for what the parents' owner needs, to own the children and to run the trigger.
	missingGrantsSQL = `SELECT DISTINCT format('GRANT %s TO %s', needed.what, c.relowner::regrole) FROM pg_class AS c, LATERAL (
			SELECT 'USAGE, CREATE ON SCHEMA ' || $1::text WHERE NOT has_schema_privilege(c.relowner, c.relnamespace, 'CREATE')
			UNION ALL SELECT 'SELECT ON ' || $1::text || '.wake_budget' WHERE NOT has_sequence_privilege(c.relowner, $1::text || '.wake_budget', 'SELECT')
			UNION ALL SELECT 'EXECUTE ON FUNCTION ' || p.oid::regprocedure FROM pg_proc AS p
				WHERE pronamespace = c.relnamespace AND ` + signatureSQL + ` = ANY ($3::text[]) AND NOT has_function_privilege(c.relowner, p.oid, 'EXECUTE')
		) AS needed (what) WHERE c.oid IN (` + parentsSQL + `)`

	// additionsSQL lists what somebody has added to the parents, and would be lost or fire when messages move. A foreign key
	// has triggers.
	additionsSQL = `SELECT DISTINCT CASE WHEN tgconstraint = 0 THEN pg_describe_object(tableoid, oid, 0) ELSE pg_describe_object('pg_constraint'::regclass, tgconstraint, 0) END
			FROM pg_trigger WHERE tgrelid IN (` + parentsSQL + `) AND tgfoid IS DISTINCT FROM ` + ownForwardSQL + `
				AND tgfoid <> ($1::text || '.commit_trigger()')::regprocedure
		UNION ALL SELECT pg_describe_object(tableoid, oid, 0) FROM pg_rewrite WHERE ev_class IN (` + parentsSQL + `)
		UNION ALL SELECT 'row-level security on ' || oid::regclass FROM pg_class WHERE relrowsecurity AND oid IN (` + parentsSQL + `)
		UNION ALL SELECT pg_describe_object('pg_class'::regclass, attrelid, attnum) FROM pg_attribute
			WHERE attrelid IN (` + parentsSQL + `) AND attnum > 0 AND NOT attisdropped AND attname::text <> ALL (string_to_array('` + messageColumns + `', ', '))`

	// takenBySplitSQL lists an application's objects with a name that the split needs. Here $2 has those of new relations.
	takenBySplitSQL = `SELECT pg_describe_object(tableoid, oid, 0) FROM pg_class WHERE oid IN (` + parentsSQL + `)
		UNION ALL SELECT pg_describe_object(tableoid, oid, 0) FROM pg_proc
			WHERE pronamespace = $1::text::regnamespace AND proname = 'forward_message' AND pronargs = 0 AND NOT (` + isForwardSQL + `)`

	// copyingSlotsSQL lists the slots through which a subscription may be copying the outbox. A publisher does not
	// know which publications they read. The relays' own publication has no state, and their slots are temporary.
	copyingSlotsSQL = `SELECT slot_name::text FROM pg_replication_slots WHERE database = current_database() AND plugin = 'pgoutput' AND NOT temporary
		AND EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = $1::text AND tablename = 'cursor') ORDER BY 1`

	mustStopSQL = `SELECT owner FROM {s}.member WHERE expires > clock_timestamp()
		UNION SELECT owner FROM {s}.cursor WHERE lease_until > clock_timestamp()
		UNION SELECT 'a call of route ' || route FROM {s}.parked WHERE due_at > clock_timestamp()
			AND ` + errortext.IsLeftCallSQL + `
		ORDER BY 1`
)

// forwardCalls are the functions that the trigger calls.
var forwardCalls = []string{"shard_of(text)", enqueueSignature}

// check returns a *ReshardRefusal if the split is impossible, even after the relays have stopped. It sets s.from.
func (s *split) check(ctx context.Context) (plan ReshardPlan, err error) {
	status, err := CheckSchema(ctx, s.tx, s.schema)
	if err != nil {
		return plan, err
	}
	if s.from != 0 && s.from != status.Shards {
		return plan, &ReshardRefusal{Why: fmt.Sprintf("another postrider reshard has just changed the number of shards to %d", status.Shards)}
	}
	s.from = status.Shards
	plan = ReshardPlan{From: s.from, To: s.Shards, MustStop: []string{}}
	if s.Shards == s.from {
		return plan, nil
	}
	for _, check := range []func(context.Context) error{s.checkCount, s.checkVersion, s.checkLeftovers, s.checkObjects, s.checkFunctions, s.checkNumbers, s.checkAdoptions, s.checkSlots} {
		if err := check(ctx); err != nil {
			return plan, err
		}
	}
	plan.MustStop, err = s.texts(ctx, s.schema.SQL(mustStopSQL))
	return plan, err
}

// requireReady is check, but also refuses while a relay runs.
func (s *split) requireReady(ctx context.Context) error {
	plan, err := s.check(ctx)
	switch {
	case err != nil:
		return err
	case plan.From == plan.To:
		return &ReshardRefusal{Why: "the outbox already has " + phrase.Count(plan.To, "shard")}
	case len(plan.MustStop) > 0:
		return StillRunning(plan.MustStop)
	}
	return nil
}

func (s *split) checkCount(context.Context) error {
	var allowed []string
	for n := 2 * s.from; n <= MaxShards; n += s.from {
		allowed = append(allowed, strconv.Itoa(n))
	}
	if slices.Contains(allowed, strconv.Itoa(s.Shards)) {
		return nil
	}
	next := "choose one of " + strings.Join(allowed, ", ")
	if allowed == nil {
		next = "no such number is left. For more throughput, raise concurrency"
	}
	why := fmt.Sprintf("--shards %d: the outbox has %s, and the new number must be a larger multiple of that, up to %d", s.Shards, phrase.Count(s.from, "shard"), MaxShards)
	return &ReshardRefusal{Why: why, Next: phrase.Say(next), Usage: true}
}

// checkVersion requires exactly this program's migrations, because the split renders their functions again.
func (s *split) checkVersion(ctx context.Context) error {
	status, err := ReadStatus(ctx, s.tx, s.schema)
	switch {
	case err != nil:
		return err
	case status.Version > status.Known:
		return &ReshardRefusal{Why: "a later version of Postrider has migrated the tables", Next: phrase.Say("run the command with that version")}
	}
	return nil
}

func (s *split) checkLeftovers(ctx context.Context) error {
	l, err := readLeftovers(ctx, s.tx, s.schema)
	if l.exist() {
		return &ReshardRefusal{Why: "a restore has left shards of an earlier reshard behind", Next: phrase.Run("status", "shows the repair")}
	}
	return err
}

func (s *split) checkObjects(ctx context.Context) error {
	functions, err := s.functions()
	if err != nil {
		return err
	}
	var replaced, needed []string
	for signature := range functions {
		replaced = append(replaced, signature)
	}
	for child := s.from; child < s.Shards; child++ {
		needed = append(needed, LogName(child), LogName(child)+"_seq")
	}
	schema, parents := s.schema.Quoted(), s.parentNames()
	for _, c := range []struct {
		query     string
		args      []any
		why, next string
	}{
		{notOwnedSQL, []any{schema, parents, replaced}, "this role does not own", "connect as the role that runs migrate up"},
		{additionsSQL, []any{schema, parents}, "the message tables have additions that the new ones would lack:", "remove them, and add them to all message tables afterwards"},
		{takenBySplitSQL, []any{schema, needed}, "other objects have names that the new shards need:", "rename them"},
	} {
		found, err := s.texts(ctx, c.query, c.args...)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return &ReshardRefusal{Why: c.why + " " + phrase.List(found), Next: phrase.Say(c.next)}
		}
	}
	grants, err := s.texts(ctx, missingGrantsSQL, schema, parents, forwardCalls)
	if len(grants) > 0 {
		return &ReshardRefusal{Why: "the owner of the message tables lacks privileges", Next: phrase.SQL(strings.Join(grants, "; "))}
	}
	return err
}

func (s *split) parentNames() (names []string) {
	for parent := range s.from {
		names = append(names, LogName(parent))
	}
	return names
}

// checkFunctions refuses to overwrite what somebody has edited.
func (s *split) checkFunctions(ctx context.Context) error {
	edited, err := s.differingFunctions(ctx, s.from)
	if err != nil || len(edited) == 0 {
		return err
	}
	var names []string
	for _, f := range edited {
		names = append(names, f.name)
	}
	slices.Sort(names)
	return &ReshardRefusal{
		Why:  "functions that depend on the number of shards were edited: " + phrase.List(names),
		Next: phrase.Run("migrate up --restore-functions", "discards the edits. You can make them again after the reshard"),
	}
}

// checkNumbers refuses if a message table needs a repair, or is the target of a subscription. Moving its rows would
// erase the evidence that a repair needs.
func (s *split) checkNumbers(ctx context.Context) error {
	r := statusReader{schema: s.schema, status: admin.Status{Shards: s.from}}
	if err := r.read(ctx, s.tx, admin.StatusOptions{RoutesOnly: true}); err != nil {
		return err
	}
	if err := findDamage(ctx, s.tx, s.schema, admin.StatusOptions{}, &r.status); err != nil || len(r.status.Log) == 0 {
		return err
	}
	return &ReshardRefusal{Why: r.status.Log[0].Text, Next: phrase.Run("status", "shows the repair")}
}

func (s *split) checkAdoptions(ctx context.Context) error {
	tables, err := adopted.All(ctx, s.tx, s.schema.Name())
	for _, t := range tables {
		if t.Stage != adopted.Switched {
			return &ReshardRefusal{Why: "the adoption for route " + phrase.Name(t.Route) + " is not finished", Next: phrase.Say("finish or undo it with postrider adopt first")}
		}
	}
	return err
}

// checkSlots refuses during a move to another server, which would delete the moved messages and not get the new tables.
func (s *split) checkSlots(ctx context.Context) error {
	slots, err := s.texts(ctx, copyingSlotsSQL, s.schema.Name())
	if err != nil || len(slots) == 0 || s.IgnoreSlots {
		return err
	}
	return &ReshardRefusal{
		Why:  "a publication has the outbox's tables, and a subscriber would not get the new shards. Replication slots: " + phrase.List(slots),
		Next: phrase.Say("finish the move to the other server first. If no slot copies the outbox, add --ignore-slots"),
	}
}

// estimate counts what the split has to examine.
func (s *split) estimate(ctx context.Context, plan *ReshardPlan) (err error) {
	const sizeSQL = `SELECT count(*), pg_total_relation_size($1::text::regclass) FROM `
	var bytes int64
	if err := s.tx.QueryRow(ctx, sizeSQL+s.schema.Table("parked"), s.schema.Table("parked")).Scan(&plan.Parked, &bytes); err != nil {
		return err
	}
	for parent := range s.from {
		var rows, size int64
		if err := s.tx.QueryRow(ctx, sizeSQL+s.schema.Log(parent), s.schema.Log(parent)).Scan(&rows, &size); err != nil {
			return err
		}
		plan.Stored += rows
		bytes += size
	}
	plan.DiskBytes = bytes - bytes*int64(s.from)/int64(s.Shards)
	plan.Publications, err = s.publicationChanges(ctx, false)
	return err
}
