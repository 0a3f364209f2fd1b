//go:build unix

package contract

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestCommitFollowedByAnErrorIsNotSent(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		half := message("billing", "half", insert, commit, fail("card declined"))
		// No driver can refuse this form. The handler is another, so that the two share no batch.
		inSQL := message("mail", "in SQL", insert, execute("SELECT 1; COMMIT"), fail("card declined"), insert)
		db.enqueue(half, inSQL)
		v.start(db, description{Handlers: []handler{{Name: "billing", MaxAttempts: 2}, {Name: "mail", MaxAttempts: 2}}})
		db.await(2, "SELECT count(*) FROM @messages WHERE state IN ('sent', 'failed')")
		check(t, db.hasState(half, "failed"))
		check(t, db.hasState(inSQL, "failed"))
		check(t, db.has(true, "SELECT count(*) <= 1 FROM effects WHERE handler = 'billing'"))

		expectRetryRefused(db, inSQL, "failed", inSQL.ID.String())
		expectRetryRefused(db, inSQL, "failed", "--route", db.route("mail"), "--state", "failed")
		db.operate("discard", inSQL.ID.String(), "--yes")
		expectRetryRefused(db, inSQL, "discarded", inSQL.ID.String())
		db.expectEffects(1, inSQL)
	})
}

// expectRetryRefused checks that a retry with this filter says why it leaves a partly committed message in its state.
func expectRetryRefused(db *database, m outbox.Message, state string, filter ...string) {
	db.t.Helper()
	env := programs.Environment(db.t, "POSTRIDER_DB="+db.url)
	_, stdout, stderr := programs.Run(db.t, env, binary(), append([]string{"retry", "--yes"}, filter...)...)
	if !strings.Contains(stdout+stderr, "its handler has committed only a part of its work") {
		db.t.Errorf("retry %v does not say why it cannot help:\n%s%s", filter, stdout, stderr)
	}
	check(db.t, db.hasState(m, state))
}

func TestFirstErrorIsLoggedAndRepeatsAreLimited(t *testing.T) {
	const linesPerMinute = 10
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		began := time.Now()
		first := message("billing", "first", fail("card declined"))
		db.enqueue(first)
		w := v.start(db, description{Handlers: []handler{{Name: "billing", RetryMS: 600_000}}})
		w.awaitLog("handler failed", "billing", first.ID.String())
		w.awaitLog("card declined")

		repeats := messages(4*linesPerMinute, "billing", fail("card declined"))
		db.enqueue(repeats...)
		db.await(1+len(repeats), "SELECT count(*) FROM @parked WHERE attempts = 1")
		w.terminate() // to have the whole log
		w.exitCode()
		limit := linesPerMinute * (1 + int(time.Since(began).Minutes()))
		if got := len(w.log.linesWith("handler failed")); got > limit {
			t.Errorf("%d errors are logged, want at most %d", got, limit)
		}
	})
}

func TestIdleTransactionTimeoutSpendsAttempts(t *testing.T) {
	const setting = "idle_in_transaction_session_timeout"
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		slow := message("billing", "slow", sleep(1500*time.Millisecond), insert)
		db.enqueue(slow)
		db.execute(`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET ` + setting + ` = 1000', current_database()); END $$`)
		w := v.start(db, description{Handlers: []handler{{Name: "billing", MaxAttempts: 2}}})
		db.awaitState("failed", slow)
		db.expectError(slow, setting)
		db.expectEffects(0, slow)
		w.expectEvents(2, "started billing")
	})
}

// Each call blocks the process for so long that its child releases the shards, and each message has only one attempt.
func TestCommittedMessageOfABlockedProcessIsSent(t *testing.T) {
	const lease = time.Second
	each(t, everyVariant.except("nothing blocks all goroutines", golang), func(t *testing.T, v variant) {
		db := v.postgres(t)
		blocking := messages(4, "billing", block(2*lease), insert)
		db.enqueue(blocking...)
		w := v.start(db, description{LeaseMS: int(lease.Milliseconds()), Handlers: []handler{
			{Name: "billing", BatchSize: 1, MaxAttempts: 1},
		}})
		db.await(len(blocking), "SELECT count(*) FROM @messages WHERE state IN ('sent', 'failed')")
		w.await("the handlers return", func() error {
			running := len(w.events.linesWith("started")) - len(w.events.linesWith("ended"))
			return programs.Unless(running == 0, "%d are running", running)
		})
		db.await(0, busySessions)
		check(t, db.has(true, "SELECT count(*) > 0 FROM effects"))
		if v.kind.hasTransaction() {
			db.await(0, "SELECT count(*) FROM @messages WHERE (state = 'sent') <> (key IN (SELECT k FROM effects))")
		}
		for _, m := range blocking {
			if db.hasState(m, "sent") == nil {
				db.awaitDespiteCrashes(m)
			}
		}
	})
}
