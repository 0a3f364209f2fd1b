package reshard

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/test/internal/programs"
)

// step is a place at which a test can hold the command.
type step struct {
	name string
	// trigger creates a trigger that waits there.
	trigger string
	// blocks says that producers may wait behind the command.
	blocks bool
}

// holdSQL creates the functions of those triggers. They lift the command's limit for locks, so a test has any time.
const holdSQL = `CREATE SCHEMA hold;
	GRANT USAGE ON SCHEMA hold TO PUBLIC;
	CREATE FUNCTION hold.wait() RETURNS void LANGUAGE sql SET lock_timeout = 0
		AS 'SELECT pg_advisory_xact_lock_shared(4711) WHERE current_setting(''application_name'') = ''postrider reshard''';
	CREATE FUNCTION hold.change() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM hold.wait(); RETURN NULL; END';`

// atStatement returns a trigger for an event of the statements that match a regular expression.
func atStatement(event, pattern string) string {
	return fmt.Sprintf(`CREATE FUNCTION hold.statement() RETURNS event_trigger LANGUAGE plpgsql
			AS $$ BEGIN IF current_query() ~ '%s' THEN PERFORM hold.wait(); END IF; END $$;
		CREATE EVENT TRIGGER hold ON ddl_command_%s EXECUTE FUNCTION hold.statement()`, pattern, event)
}

func after(change string) string {
	return `CREATE TRIGGER hold AFTER ` + change + ` EXECUTE FUNCTION hold.change()`
}

var (
	someTriggers = step{"some triggers exist", atStatement("start", `^CREATE OR REPLACE TRIGGER forward_message .*log_2`), false}
	someTables   = step{"some tables exist", atStatement("start", `^CREATE SEQUENCE .*log_6`), false}
	stateDivided = step{"some state is divided", after("UPDATE ON postrider.parked"), false}
	newFunction  = step{"a function is replaced", atStatement("end", `FUNCTION \S+\.shard_of\(`), false}
	writerOpen   = step{"a writer is in the way", newFunction.trigger, true} // see behindWriter
	mostMoved    = step{"most messages are moved", atStatement("start", `^CREATE DOMAIN`), false}
	gateClosed   = step{"the gate is closed", atStatement("end", `^ALTER SEQUENCE \S+wake_budget`), true}
	published    = step{"the tables are published", atStatement("end", `^ALTER PUBLICATION`), true}
	audited      = step{"the audit has its entry", after("INSERT ON postrider.audit"), true}
	numberSet    = step{"the number is set", after("UPDATE ON postrider.meta"), false}
	committing   = step{"the commit has begun",
		`CREATE CONSTRAINT TRIGGER hold AFTER UPDATE ON postrider.meta INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold.change()`, true}
)

// allSteps has the steps before the commit, in their order.
var allSteps = []step{someTriggers, someTables, stateDivided, newFunction, writerOpen, mostMoved, numberSet, gateClosed, published, audited}

// heldSplit is a run of the command that waits at a step.
type heldSplit struct {
	*programs.Process
	s       *shop
	holder  *pgx.Conn
	waiting string // a query that has a row while it waits
}

// splitUntil starts the command, and returns when it waits at the step.
func (s *shop) splitUntil(shards int, at step) *heldSplit {
	s.t.Helper()
	s.exec(`DROP SCHEMA IF EXISTS hold CASCADE; ` + holdSQL + at.trigger)
	holder, err := pgx.Connect(s.t.Context(), s.url(superuser))
	s.must(err)
	h := &heldSplit{s: s, holder: holder, waiting: `SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid = 4711 AND NOT granted`}
	s.t.Cleanup(h.release)
	_, err = holder.Exec(s.t.Context(), `SELECT pg_advisory_lock(4711)`)
	s.must(err)
	h.Process = s.startToEnd(owner, fmt.Sprintf("reshard --shards %d --yes --max-pause 2m", shards))
	h.await(at.name)
	if at == writerOpen {
		h.behindWriter()
	}
	return h
}

func (h *heldSplit) await(what string) {
	h.s.t.Helper()
	programs.Eventually(h.s.t, what, nil, func() error {
		if h.Ended() {
			h.s.t.Fatalf("the command has ended before %s", what)
		}
		return programs.Unless(column[bool](h.s, `SELECT EXISTS (`+h.waiting+`)`)[0], "the command does not wait")
	})
}

// behindWriter lets the command continue until it waits for a transaction that has enqueued.
func (h *heldSplit) behindWriter() {
	h.s.t.Helper()
	_, err := h.holder.Exec(h.s.t.Context(), `BEGIN; SELECT postrider.enqueue_text('orders', '{"n":-1}', '`+keyIn("open", 6, 8)+`'); SELECT pg_advisory_unlock(4711)`)
	h.s.must(err)
	h.waiting = `SELECT FROM pg_locks WHERE relation = 'postrider.log_2'::regclass AND mode = 'ShareLock' AND NOT granted`
	h.await("it waits for a writer")
}

func (h *heldSplit) release() { _ = h.holder.Close(context.Background()) }

// succeed lets the command finish.
func (h *heldSplit) succeed() {
	h.s.t.Helper()
	h.release()
	h.s.expectEnd(h.Process, 0, "shards now")
}
