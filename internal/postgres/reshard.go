package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/phrase"
)

// This file has the order of a split's steps, and its locks. docs/design/reshard.md explains them. An old shard is a
// parent, and the new shards that get its messages are its children.
//
// A split never holds a lock that producers need while it waits for another. A transaction that enqueues into
// several shards would deadlock with it, and under load there is always such a transaction.

const (
	// splitSettingsSQL lifts the role's time limits, and lets the server notice a killed command within a long
	// statement. Not every server has each setting.
	splitSettingsSQL = `SELECT set_config(name, value, true) FROM pg_settings JOIN (VALUES ('statement_timeout', '0'), ('transaction_timeout', '0'),
		('lock_timeout', '3s'), ('row_security', 'off'), ('jit', 'off'), ('application_name', 'postrider reshard'),
		('client_connection_check_interval', CASE WHEN version() ~ 'linux' THEN '1s' ELSE '0' END)) AS wanted (name, value) USING (name)`

	// actAsOwnerSQL leaves the role as it is if that has the owner's privileges, because it may also own publications.
	actAsOwnerSQL = becomeOwnerSQL + ` AND NOT pg_has_role(owner, 'USAGE')`

	splitLockSQL = `SELECT pg_advisory_xact_lock(` + ReshardLockKeySQL + `)`

	// lockStateSQL keeps relays and operators out, but neither producers nor readers.
	lockStateSQL = `LOCK TABLE {s}.cursor, {s}.gap, {s}.parked, {s}.retention IN EXCLUSIVE MODE`

	// lockOutVacuumSQL blocks no producer, so it can wait for as long as it takes to cancel an autovacuum.
	lockOutVacuumSQL = `LOCK TABLE {log} IN SHARE UPDATE EXCLUSIVE MODE`
	lockCleanersSQL  = `SELECT pg_advisory_xact_lock(` + cleanLockKey + `)`

	// closeGateSQL changes nothing but takes the lock that each insert into a parent needs; see forwardFunctionSQL.
	// It blocks the functions that read a sequence (PostgreSQL documentation, "ALTER SEQUENCE").
	closeGateSQL = `ALTER SEQUENCE {s}.wake_budget OWNED BY NONE`
)

const (
	// A split closes the gate once the messages that have arrived meanwhile take less than caughtUp to move.
	// After catchUpRounds it does so anyway.
	caughtUp      = 200 * time.Millisecond
	catchUpRounds = 5
)

// Resharder returns the operations behind `postrider reshard`.
func (a *Admin) Resharder() Resharder { return Resharder{a} }

// Resharder gives an outbox more shards.
type Resharder struct{ *Admin }

// split is one run of the command.
type split struct {
	*Admin
	ReshardOptions
	from     int
	tx       pgx.Tx  // the present transaction
	done     []int64 // by parent: no message up to this number is left to move
	examined int64
	moved    int64
}

// Counts returns each number of shards that the outbox has had.
func (r Resharder) Counts(ctx context.Context) ([]int, error) {
	return shardCounts(ctx, r.db, r.schema.Name())
}

// Plan describes the change, and changes nothing. Running relays are not an error here.
func (r Resharder) Plan(ctx context.Context, o ReshardOptions) (plan ReshardPlan, err error) {
	s := &split{Admin: r.Admin, ReshardOptions: o}
	if ReshardRunning(ctx, r.db, r.schema.Name()) {
		return plan, errOtherSplit
	}
	err = s.transaction(ctx, pgtx.Read, func() error {
		if plan, err = s.check(ctx); err != nil || plan.From == plan.To {
			return err
		}
		return s.estimate(ctx, &plan)
	})
	return plan, err
}

var errOtherSplit = &ReshardRefusal{Why: "another postrider reshard is running", Next: phrase.Say("wait until it has finished")}

// Run makes the change. After an error the outbox has its old shards, unless the error wraps ErrInDoubt.
func (r Resharder) Run(ctx context.Context, o ReshardOptions) (ReshardResult, error) {
	s := &split{Admin: r.Admin, ReshardOptions: o}
	if err := s.transaction(ctx, pgtx.Read, func() error { return s.requireReady(ctx) }); err != nil {
		return ReshardResult{}, err
	}
	entry := admin.Entry{By: o.By, Action: ReshardAction, Note: fmt.Sprintf("from %d to %d shards", s.from, o.Shards)}
	if o.Note != "" {
		entry.Note += ": " + o.Note
	}
	err := s.prepare(ctx)
	if err == nil {
		err = s.commit(ctx, &entry)
	}
	if err != nil {
		s.undoPreparation(ctx)
		return ReshardResult{}, err
	}
	return ReshardResult{Moved: s.moved, AuditID: entry.ID}, nil
}

// transaction runs work in a new s.tx, with the privileges of the tables' owner.
func (s *split) transaction(ctx context.Context, mode pgtx.Mode, work func() error) error {
	return pgtx.Run(ctx, s.db, mode.With(ownNamesSQL).With(splitSettingsSQL), pgtx.Patience, func(tx pgx.Tx) error {
		s.tx = tx
		if err := s.exec(ctx, actAsOwnerSQL, s.schema.Table("meta")); err != nil {
			return err
		}
		return work()
	})
}

// change is a transaction that excludes other splits.
func (s *split) change(ctx context.Context, work func() error) error {
	return s.transaction(ctx, pgtx.Write, func() error {
		err := s.exec(ctx, splitLockSQL, s.schema.Name())
		if SQLState(err) == lockNotAvailable {
			return errOtherSplit
		}
		if err != nil {
			return err
		}
		return work()
	})
}

func (s *split) exec(ctx context.Context, statement string, args ...any) error {
	_, err := s.tx.Exec(ctx, statement, args...)
	return err
}

// commit makes the whole change in one transaction.
func (s *split) commit(ctx context.Context, entry *admin.Entry) error {
	committing := false
	err := s.change(ctx, func() error {
		record := func(ctx context.Context) error { return s.recordEntry(ctx, s.tx, entry, 0) }
		for _, step := range []func(context.Context) error{
			s.lockState, s.requireReady, s.requirePrepared, s.createChildren, s.splitState, s.replaceFunctions,
			s.moveUntilGateCloses, s.moveRest, s.continueNumbers, s.addTriggers, s.publishChildren, record,
		} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		err := s.exec(ctx, durableSQL)
		committing = err == nil
		return err
	})
	if err != nil && committing && !pgtx.Refused(err) {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return err
}

// lockState keeps everybody but producers from changing the messages and their state.
func (s *split) lockState(ctx context.Context) error {
	return s.retry(ctx, func() error {
		return s.inSavepoint(ctx, true, func() error {
			var batch pgx.Batch
			for parent := range s.from {
				batch.Queue(lockCleanersSQL, s.schema.Name(), parent)
				batch.Queue(s.schema.LogSQL(lockOutVacuumSQL, parent))
			}
			batch.Queue(s.schema.SQL(lockStateSQL))
			return pgtx.SendEach(ctx, s.tx, &batch)
		})
	})
}

// moveUntilGateCloses moves nearly all messages while producers continue, and then makes them wait.
func (s *split) moveUntilGateCloses(ctx context.Context) error {
	s.done = make([]int64, s.from)
	if _, err := s.moveCommitted(ctx); err != nil {
		return err
	}
	return s.retry(ctx, func() error {
		for range catchUpRounds {
			took, err := s.moveCommitted(ctx)
			if err != nil {
				return err
			}
			if took < caughtUp {
				break
			}
		}
		return s.inSavepoint(ctx, true, func() error { return s.closeGate(ctx) })
	})
}

// closeGate takes the last locks. That of migrations comes this late, because applications take it when they start.
func (s *split) closeGate(ctx context.Context) error {
	if err := s.exec(ctx, migrateLockSQL, s.schema.Name()); err != nil {
		return err
	}
	if err := s.checkVersion(ctx); err != nil {
		return err
	}
	if err := s.recordCount(ctx); err != nil {
		return err
	}
	if err := s.recordFinal(ctx); err != nil {
		return err
	}
	view, err := s.viewSQL(ctx)
	if err != nil {
		return err
	}
	if err := s.blockProducers(ctx, s.schema.SQL(closeGateSQL)); err != nil {
		return err
	}
	return s.exec(ctx, `SET LOCAL lock_timeout = '1ms'; `+view+`; SET LOCAL lock_timeout = '3s'`) // a reader of the view may be waiting at the gate
}

// blockProducers runs a statement behind whose lock producers queue.
func (s *split) blockProducers(ctx context.Context, statement string) error {
	if err := s.exec(ctx, `SELECT set_config('lock_timeout', $1, true)`, milliseconds(s.MaxPause)); err != nil {
		return err
	}
	return s.exec(ctx, statement)
}

// inSavepoint runs work, and releases its locks unless it succeeds and keep is true.
func (s *split) inSavepoint(ctx context.Context, keep bool, work func() error) error {
	if err := s.exec(ctx, `SAVEPOINT attempt`); err != nil {
		return err
	}
	err := work()
	if err == nil && keep {
		return s.exec(ctx, `RELEASE attempt`)
	}
	if err != nil && !errors.Is(asBusy(err), errBusy) {
		return err
	}
	if ending := s.exec(ctx, `ROLLBACK TO attempt; RELEASE attempt`); ending != nil {
		return ending
	}
	return err
}

// retry repeats an attempt while other transactions hold its locks. It pauses in the server, which would end an
// idle transaction.
func (s *split) retry(ctx context.Context, attempt func() error) error {
	deadline := time.Now().Add(s.Timeout)
	for pause := max(firstPause, s.MaxPause); ; pause = max(pause, min(2*pause, longestPause)) {
		err := attempt()
		if !errors.Is(asBusy(err), errBusy) {
			return err
		}
		if err := s.exec(ctx, `SELECT pg_stat_clear_snapshot()`); err != nil {
			return err
		}
		var wait Wait
		if wait.Holders, err = readHolders(ctx, s.tx, s.schema, s.MaxPause); err != nil {
			return err
		}
		if time.Until(deadline) < pause {
			return &ReshardRefusal{
				Why:  fmt.Sprintf("%s: %s", ErrLocked, wait.HeldBy()),
				Next: phrase.Say("let them finish, and run the command again. If transactions always take long after they enqueue, raise --max-pause"),
			}
		}
		s.Waiting(wait.HeldBy())
		if err := s.exec(ctx, `SELECT pg_sleep($1)`, (pause + rand.N(pause/4)).Seconds()); err != nil {
			return err
		}
	}
}

// children returns the new shards of a parent.
func (s *split) children(parent int) (all []int) {
	for child := parent + s.from; child < s.Shards; child += s.from {
		all = append(all, child)
	}
	return all
}

// texts returns the only column of a query.
func (s *split) texts(ctx context.Context, query string, args ...any) ([]string, error) {
	rows, _ := s.tx.Query(ctx, query, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// execResults runs the statements that a query returns.
func (s *split) execResults(ctx context.Context, query string, args ...any) error {
	statements, err := s.texts(ctx, query, args...)
	for i := 0; err == nil && i < len(statements); i++ {
		err = s.tx.Conn().PgConn().Exec(ctx, statements[i]).Close() // pgx must not look for parameters in it
	}
	return err
}
