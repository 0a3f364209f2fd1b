package reshard

import (
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// interruption ends a command that waits.
type interruption struct {
	name      string
	interrupt func(*shop, *producers, *heldSplit)
	sample    []step // for the short size
	cleansUp  bool   // the command removes its triggers
}

var interruptions = []interruption{
	{name: "SIGKILL", sample: allSteps, interrupt: func(s *shop, _ *producers, split *heldSplit) {
		split.Kill()
		if runtime.GOOS == "linux" { // elsewhere the server notices it only after the statement
			s.awaitNone("the server ends the statement", split.waiting)
		}
		split.release()
	}},
	{name: "SIGINT", sample: []step{someTriggers, writerOpen, gateClosed, audited}, cleansUp: true, interrupt: func(s *shop, _ *producers, split *heldSplit) {
		split.End(syscall.SIGINT)
		s.awaitNone("the server ends the statement", split.waiting)
		split.release()
		s.expectEnd(split.Process, 1, "the outbox keeps its old shards")
	}},
	{name: "crash", sample: []step{someTriggers, stateDivided, mostMoved, numberSet}, interrupt: func(s *shop, p *producers, split *heldSplit) {
		s.crash(p, split, "the outbox keeps its old shards")
	}},
}

// lasting returns the lines of outboxSQL that must stay the same. Without a cleanup, enqueue may stay prepared for a split.
func (i interruption) lasting(lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return !i.cleansUp && strings.HasPrefix(line, "function postrider.enqueue(") })
}

// crash shuts the server down immediately, and starts it when the command has failed with this advice.
func (s *shop) crash(p *producers, split *heldSplit, advice string) {
	s.t.Helper()
	p.during(func() {
		s.must(s.server.Immediate(s.t.Context()))
		s.expectEnd(split.Process, 1, advice)
		s.must(s.server.Restart(s.t.Context()))
		s.pool.Reset()
	})
}

// outboxSQL describes all that a split changes, except for the messages and its triggers.
const outboxSQL = `SELECT format('relation %s %s %s', relname, relacl, CASE relkind WHEN 'v' THEN md5(pg_get_viewdef(oid)) END)
		FROM pg_class WHERE relnamespace = 'postrider'::regnamespace
	UNION ALL SELECT format('function %s %s', oid::regprocedure, md5(prosrc)) FROM pg_proc WHERE pronamespace = 'postrider'::regnamespace AND proname <> 'forward_message'
	UNION ALL SELECT 'enqueue inserts into ' || (regexp_matches(prosrc, 'log_[0-9]+', 'g'))[1] FROM pg_proc WHERE proname = 'enqueue'
	UNION ALL SELECT 'type ' || typname FROM pg_type WHERE typnamespace = 'postrider'::regnamespace
	UNION ALL SELECT 'published ' || tablename FROM pg_publication_tables
	UNION ALL SELECT 'meta ' || r FROM postrider.meta AS r
	UNION ALL SELECT 'cursor ' || r FROM postrider.cursor AS r
	UNION ALL SELECT 'parked ' || r FROM postrider.parked AS r
	UNION ALL SELECT 'audit ' || r FROM postrider.audit AS r`

const forwardingSQL = `SELECT tgrelid::regclass::text FROM pg_trigger WHERE tgname = 'forward_message'
	UNION ALL SELECT oid::regproc::text FROM pg_proc WHERE proname = 'forward_message'`

// commandSQL has a row for each session of the command.
const commandSQL = `SELECT FROM pg_stat_activity WHERE usename = '` + owner + `'`

// without returns the lines that are not among the others.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

// somePaths returns a path that chooses the table itself, and one that calls the function. The whole matrix has more.
func (s *shop) somePaths() []path {
	if testsize.Wide() {
		return s.paths()
	}
	return []path{s.pgxPath("released Go", severalKeys, "orders", insertAsReleased), s.functionPath()}
}

// Below the full size, one outbox goes through all steps of a sample before a run succeeds.
func TestInterruptedSplitChangesNothing(t *testing.T) {
	t.Parallel()
	for _, how := range interruptions {
		steps := how.sample
		if testsize.Full() {
			steps = allSteps
		}
		for some := range slices.Chunk(steps, testsize.Pick(len(steps), 1)) {
			name := how.name
			if len(some) == 1 {
				name += "/" + some[0].name
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s := newShop(t)
				s.park()
				before := how.lasting(column[string](s, outboxSQL))
				producers := s.produce(s.somePaths()...)
				for _, at := range some {
					t.Log("interrupting when", at.name)
					split := s.splitUntil(8, at)
					if at.blocks {
						producers.awaitAttempt()
					} else {
						producers.awaitWrites()
					}
					how.interrupt(s, producers, split)
					s.awaitNone("the command's transaction ends", commandSQL)
					producers.awaitWrites()

					now := how.lasting(column[string](s, outboxSQL))
					if added, removed := without(now, before), without(before, now); len(added)+len(removed) > 0 {
						t.Fatalf("the outbox has got\n%q\nand lost\n%q", added, removed)
					}
					if left := column[string](s, forwardingSQL); how.cleansUp && len(left) > 0 {
						t.Fatalf("the triggers and their function are left: %v", left)
					}
					s.expectStored()
				}
				s.splitAgainAndFinish(producers)
			})
		}
	}
}

// Nobody can tell whether such a commit takes effect, so the operator runs the command again.
func TestInterruptedCommitIsRepeated(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.park()
	producers := s.produce(s.somePaths()...)
	s.crash(producers, s.splitUntil(8, committing), "run the same command again")
	s.expectStored()

	split := s.splitUntil(8, committing)
	producers.awaitBlocked(1)
	split.Kill()
	split.release()
	s.awaitNone("the command's transaction ends", commandSQL)
	s.expectStored()
	s.splitAgainAndFinish(producers)
}

func (s *shop) splitAgainAndFinish(producers *producers) {
	s.t.Helper()
	s.run(owner, "reshard --shards 8 --yes")
	if entries := column[string](s, `SELECT note FROM postrider.audit WHERE action = 'reshard'`); s.shards() != 8 || len(entries) != 1 {
		s.t.Fatalf("the outbox has %d shards, and the audit has %q", s.shards(), entries)
	}
	producers.awaitWrites()
	producers.stop()
	s.expectStored()
	s.unpark()
	s.finish(s.startRelay("--source poll"))
}
