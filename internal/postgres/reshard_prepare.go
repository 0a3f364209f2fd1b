package postgres

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
)

// This file has what a split commits before its main transaction. None of it has an effect until that commits, too.
//
// Pgx and DirectSQL choose the message table themselves, and a running call of enqueue keeps its old body. So each
// parent gets a trigger that forwards a message whose key belongs to a child.

const (
	// enqueueAgainSQL enqueues NEW, a row of a message table.
	enqueueAgainSQL = `{s}.enqueue(NEW.topic::text, NEW.payload::bytea, NEW.key::text, NEW.type::text, NEW.headers::json, ` +
		`NEW.content_type::text, NEW.not_before::timestamptz, NEW.expires::timestamptz, NEW.id)`

	// forwardFunctionSQL does not depend on the number of shards, so it forwards nothing before the split commits.
	//
	// Reading the sequence is the gate. It takes a lock until the transaction ends, and waits while a split has that lock.
	// A session also learns of changed functions when it takes a lock, whatever its snapshot is.
	//
	// The function runs as the tables' owner, because a producer may have no privilege but INSERT.
	forwardFunctionSQL = `CREATE OR REPLACE FUNCTION {s}.forward_message() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $forward$
DECLARE
	gate bigint := pg_sequence_last_value({gate}::regclass);
BEGIN
	IF NEW.key <> '' AND {s}.shard_of(NEW.key::text) <> TG_ARGV[0]::integer THEN
		PERFORM ` + enqueueAgainSQL + `;
		RETURN NULL;
	END IF;
	RETURN NEW;
END
$forward$;
REVOKE ALL ON FUNCTION {s}.forward_message() FROM PUBLIC`

	// isForwardSQL is true for that function in pg_proc, and not for an application's with the same name.
	isForwardSQL = `proname = 'forward_message' AND strpos(prosrc, 'wake_budget') > 0`
	// ownForwardSQL is its oid in the quoted schema $1, or NULL.
	ownForwardSQL = `(SELECT oid FROM pg_catalog.pg_proc WHERE pronamespace = $1::text::regnamespace AND ` + isForwardSQL + `)`

	// forwardTriggerSQL also applies to sessions with session_replication_role = replica.
	forwardTriggerSQL = `CREATE OR REPLACE TRIGGER forward_message BEFORE INSERT ON {log} FOR EACH ROW EXECUTE FUNCTION {s}.forward_message({shard}); ` +
		`ALTER TABLE {log} ENABLE ALWAYS TRIGGER forward_message`
	dropForwardTriggerSQL = `DROP TRIGGER forward_message ON {log}`

	// forwardingSQL lists the shards whose trigger works.
	forwardingSQL = `SELECT ARRAY(SELECT substr(relname::text, 5)::int FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_class AS c ON c.oid = tgrelid
		WHERE tgfoid = ` + ownForwardSQL + ` AND tgenabled IN ('A', 'O') AND relname::text ~ '^log_[0-9]{1,2}$')`
)

const (
	enqueueSignature = "enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)"

	// fallbackSQL is a last branch for the CASE in enqueue. A running call can get the new shard_of, and so a shard for
	// which its body has no INSERT. It then calls the new body.
	fallbackSQL = "ELSE RETURN {s}.enqueue(topic, payload, key, type, headers, content_type, not_before, expires, id); "
	// setFallbackSQL returns the definition of the function $1 without the branch $2, and with the branch $3.
	setFallbackSQL = `SELECT replace(replace(pg_get_functiondef($1::text::regprocedure), $2, ''), 'END CASE;', $3 || 'END CASE;')`

	// allowShardsSQL keeps readers out, which the main transaction must not do for as long as it lasts.
	allowShardsSQL = `ALTER TABLE {s}.parked DROP CONSTRAINT IF EXISTS parked_shard_check, ADD CONSTRAINT parked_shard_check CHECK (shard BETWEEN 0 AND {to} - 1) NOT VALID`
	// isAllowedSQL is true if the table $1 still has that constraint, and the function $2 the branch $3.
	isAllowedSQL = `SELECT EXISTS (SELECT FROM pg_constraint WHERE conrelid = $1::text::regclass AND conname = 'parked_shard_check'
			AND strpos(pg_get_constraintdef(oid), '({to} - 1)') > 0)
		AND strpos(pg_get_functiondef($2::text::regprocedure), $3) > 0`
)

// undoTimeout limits the cleanup after a failed split.
const undoTimeout = 10 * time.Second

// forwarding returns the result of forwardingSQL.
func forwarding(ctx context.Context, db rowQuerier, schema Schema) (shards []int, err error) {
	err = db.QueryRow(ctx, forwardingSQL, schema.Quoted()).Scan(&shards)
	return shards, err
}

// formerParents returns how many shards need the trigger: those that existed before the last split.
func formerParents(ctx context.Context, db rowQuerier, schema Schema, shards int) (int, error) {
	counts, err := shardCounts(ctx, db, schema.Name())
	counts = CountsUpTo(counts, shards)
	if len(counts) < 2 {
		return 0, err
	}
	return counts[len(counts)-2], nil
}

// prepare commits each trigger separately, so that it locks only one message table at a time.
func (s *split) prepare(ctx context.Context) error {
	var existing []int
	err := s.change(ctx, func() (err error) {
		if err := s.requireReady(ctx); err != nil { // another split may have ended meanwhile
			return err
		}
		if err := s.retry(ctx, func() error { return s.inSavepoint(ctx, true, func() error { return s.allow(ctx, fallbackSQL) }) }); err != nil {
			return err
		}
		function := strings.Replace(s.schema.SQL(forwardFunctionSQL), "{gate}", EscapeLiteral(s.schema.Table("wake_budget")), 1)
		if err := s.exec(ctx, function); err != nil {
			return err
		}
		if existing, err = forwarding(ctx, s.tx, s.schema); err != nil {
			return err
		}
		return s.giveToOwner(ctx, "FUNCTION "+s.schema.Table("forward_message")+"()")
	})
	for parent := 0; err == nil && parent < s.from; parent++ {
		if !slices.Contains(existing, parent) {
			err = s.change(ctx, func() error { return s.retry(ctx, s.alterParent(ctx, forwardTriggerSQL, parent)) })
		}
	}
	return err
}

// allow lets the table parked take s.Shards shards, and sets the last branch of enqueue.
func (s *split) allow(ctx context.Context, branch string) error {
	if err := s.exec(ctx, s.parentSQL(allowShardsSQL, 0)); err != nil {
		return err
	}
	return s.execResults(ctx, setFallbackSQL, s.enqueueFunction(), s.schema.SQL(fallbackSQL), s.schema.SQL(branch))
}

func (s *split) enqueueFunction() string { return s.schema.Quoted() + "." + enqueueSignature }

// alterParent returns an attempt to run a statement that locks one message table.
func (s *split) alterParent(ctx context.Context, statement string, parent int) func() error {
	return func() error {
		return s.inSavepoint(ctx, true, func() error {
			if err := s.exec(ctx, s.schema.LogSQL(lockOutVacuumSQL, parent)); err != nil {
				return err
			}
			return s.blockProducers(ctx, s.schema.LogSQL(statement, parent))
		})
	}
}

var errUnprepared = &ReshardRefusal{
	Why:  "the preparations were changed meanwhile, probably by another postrider reshard",
	Next: phrase.Say("run the command again"),
}

// requirePrepared checks all that prepare has committed. Between two transactions of this split, another may have
// prepared for a different number, or undone the preparation.
func (s *split) requirePrepared(ctx context.Context) error {
	var allowed bool
	row := s.tx.QueryRow(ctx, s.parentSQL(isAllowedSQL, 0), s.schema.Table("parked"), s.enqueueFunction(), s.schema.SQL(fallbackSQL))
	if err := row.Scan(&allowed); err != nil {
		return err
	}
	if !allowed {
		return errUnprepared
	}
	existing, err := forwarding(ctx, s.tx, s.schema)
	for parent := 0; err == nil && parent < s.from; parent++ {
		if !slices.Contains(existing, parent) {
			return errUnprepared
		}
	}
	return err
}

// undoPreparation cleans up after a split that may have failed. It stops at the first error, because what is left does
// no harm. Each step reads under the lock which shards there are.
func (s *split) undoPreparation(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	undo := func(step func(needed int) error) error {
		return s.change(ctx, func() error {
			present, err := readVersion(ctx, s.tx, s.schema)
			if err != nil {
				return err
			}
			s.Shards = present.Shards
			needed, err := formerParents(ctx, s.tx, s.schema, s.Shards)
			if err != nil {
				return err
			}
			return step(needed)
		})
	}
	existing, _ := forwarding(ctx, s.db, s.schema)
	for _, parent := range existing {
		if undo(func(needed int) error {
			if parent < needed {
				return nil
			}
			return s.alterParent(ctx, dropForwardTriggerSQL, parent)()
		}) != nil {
			return
		}
	}
	_ = undo(func(needed int) error {
		if needed == 0 {
			if err := s.exec(ctx, s.schema.SQL(`DROP FUNCTION {s}.forward_message()`)); err != nil {
				return err
			}
		}
		return s.allow(ctx, "")
	})
}
