package reshard

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// The subtests use one outbox in turn. Each also passes alone.
func TestCommandsAfterASplit(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.park()
	s.run(operator, "discard --state scheduled --topic orders --yes --note mistake")
	s.run(operator, "retry --state discarded --topic orders --yes --note undone")
	s.writeOnEachPath()
	tail := s.startToEnd(operator, "tail --since 1h")
	tail.Said("held-")
	s.run(owner, "reshard --shards 8 --yes --note growth")
	s.writeOnEachPath()

	for _, c := range []struct {
		name  string
		check func(*shop)
	}{
		{"roles script", checkRolesScript},
		{"migrate up", checkMigrateUp},
		{"audit and show", checkAudit},
		{"tail", checkTail},
		{"dump", checkDump},
		{"schema-only dump", checkSchemaOnlyDump},
	} {
		t.Run(c.name, func(t *testing.T) { c.check(s.in(t)) })
	}

	s.unpark()
	s.finish(s.startRelay("--source wal"))
	t.Run("doctor", func(t *testing.T) { s.in(t).run(relay, "doctor --source wal --http off "+s.config) })
	t.Run("verify", func(t *testing.T) { checkVerify(s.in(t)) })
	t.Run("erase", func(t *testing.T) { checkErase(s.in(t)) })
	t.Run("cleanup", func(t *testing.T) { checkCleanup(s.in(t)) })
	t.Run("prove", func(t *testing.T) {
		s.in(t).run(superuser, fmt.Sprint("prove --faults stop --rounds 1 --huge 1 --seed ", uint64(testsize.Seed(t))))
	})
	t.Run("earlier tail", func(t *testing.T) { s.in(t).expectEnd(tail, 1, "the number of shards has changed") })
}

func (s *shop) writeOnEachPath() {
	s.t.Helper()
	// The subtest's end closes the connections.
	s.t.Run("writes", func(t *testing.T) {
		s := s.in(t)
		for _, p := range s.paths() {
			switch p.keys {
			case anyKeys, severalKeys:
				s.write(p, "shared")
			case ownKeys:
				s.write(p, "own")
			}
		}
	})
}

func decode[T any](s *shop, output string) (value T) {
	s.t.Helper()
	s.must(json.Unmarshal([]byte(output), &value))
	return value
}

// The script restores the privileges on all shards, whichever number it was printed for.
func checkRolesScript(s *shop) {
	const privilegesSQL = `SELECT format('%s %s %s %s %s', relname, relowner::regrole, columns, a.grantee::regrole, a.privilege_type) FROM pg_class AS c,
		LATERAL (SELECT '', relacl UNION ALL SELECT attname, attacl FROM pg_attribute WHERE attrelid = c.oid) AS granted (columns, acl), aclexplode(acl) AS a
		WHERE relnamespace = 'postrider'::regnamespace AND relname ~ '^log_'`
	before := column[string](s, privilegesSQL)
	for _, flags := range []string{"--shards 4", "--shards 8", ""} {
		s.exec(`REVOKE ALL ON postrider.log_7, postrider.log_7_seq FROM postrider_writer, postrider_relay; GRANT TRUNCATE ON postrider.log_6 TO postrider_writer`)
		s.exec(s.run(owner, "migrate print --roles "+flags))
		now := column[string](s, privilegesSQL)
		if added, removed := without(now, before), without(before, now); len(added)+len(removed) > 0 {
			s.t.Fatalf("the script for %q has added\n%q\nand removed\n%q", flags, added, removed)
		}
	}
	s.writeOnEachPath()
	s.expectStored()
}

func checkMigrateUp(s *shop) {
	before := column[string](s, outboxSQL)
	for _, flags := range []string{"", "--shards 4", "--shards 8", "--restore-functions"} {
		s.run(owner, "migrate up "+flags)
		if changed := without(column[string](s, outboxSQL), before); len(changed) > 0 {
			s.t.Fatalf("migrate up %s has changed %q", flags, changed)
		}
	}
}

func checkAudit(s *shop) {
	audit := s.run(operator, "audit")
	for _, note := range []string{"mistake", "undone", "from 4 to 8 shards: growth"} {
		if !strings.Contains(audit, note) {
			s.t.Errorf("the audit lacks %q:\n%s", note, audit)
		}
	}
	// Only the scheduled messages were changed. The dashboard shows a message's actions, and show its states.
	office := admin.New(pgstore.NewAdmin(s.connect(s.url(operator)), pgstore.DefaultSchema))
	for prefix, want := range map[string][]string{"later": {"undone", "mistake"}, "held": nil} {
		for _, id := range column[uuid.UUID](s, `SELECT id FROM `+s.storedSQL()+` AS m WHERE starts_with(key, $1)`, prefix) {
			details, err := office.Show(s.t.Context(), id)
			s.must(err)
			history, err := office.History(s.t.Context(), &details[0])
			s.must(err)
			var notes []string
			for _, action := range history.Actions {
				notes = append(notes, action.Note)
			}
			if !slices.Equal(notes, want) {
				s.t.Errorf("message %s of key %s has the actions %q, want %q", details[0].Place, details[0].Message.Key, notes, want)
			}
		}
	}
	moved := spreadKey("later", 7)
	for _, name := range column[string](s, `SELECT unnest(ARRAY[id::text, '7/' || seq]) FROM postrider.log_7 WHERE key = $1`, moved) {
		if shown := s.run(operator, "show "+name); !strings.Contains(shown, moved) || strings.Count(shown, "scheduled") != 2 {
			s.t.Errorf("show %s lacks the key %s, or its state on both routes:\n%s", name, moved, shown)
		}
	}
}

func checkTail(s *shop) {
	want := column[string](s, `SELECT id::text FROM `+s.storedSQL()+` AS m`)
	var got []string
	for line := range strings.Lines(s.run(operator, fmt.Sprint("tail --json --since 1h --limit ", len(want)))) {
		got = append(got, decode[struct{ ID string }](s, line).ID)
	}
	if missing := without(want, got); len(missing) > 0 {
		s.t.Errorf("tail does not show %v", missing)
	}
}

// restored returns a shop in another database, into which it has restored a dump.
func (s *shop) restored(database, dumpFlags string) *shop {
	s.exec(`CREATE DATABASE ` + database)
	other := s.in(s.t)
	other.database = database
	other.pool = other.connect(other.url(superuser))
	other.listen()
	shell := exec.CommandContext(s.t.Context(), "sh", "-euc", `pg_dump --format=custom `+dumpFlags+` --file=dump "$SHOP"; pg_restore --exit-on-error --dbname="$RESTORED" dump`)
	shell.Dir, shell.Env = s.t.TempDir(), programs.Environment(s.t, "SHOP="+s.url(superuser), "RESTORED="+other.url(superuser))
	if out, err := shell.CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return other
}

func checkDump(s *shop) {
	restored := s.restored("restored", "--no-unlogged-table-data")
	restored.receiver.arrived = s.receiver.arrivals()
	restored.writeOnEachPath()
	restored.expectStored()
	restored.unpark()
	restored.finish(restored.startRelay("--source poll"))
}

func checkSchemaOnlyDump(s *shop) {
	empty := s.restored("empty", "--schema-only")
	empty.run(owner, "migrate up")
	if empty.shards() != 8 {
		s.t.Fatalf("the outbox has %d shards", empty.shards())
	}
	// The route of an adopted table would wait for another switch.
	empty.write(empty.functionPath(), "shared")
	empty.write(empty.pgxPath("released Go", severalKeys, "orders", insertAsReleased), "shared")
	empty.expectStored()
	empty.finish(empty.startRelay("--source poll"))
}

// The consumer has missed the first message of each shard, which is from before the split.
func checkVerify(s *shop) {
	orders := s.storedSQL() + ` AS m WHERE topic = 'orders'`
	missed := column[string](s, `SELECT DISTINCT ON (shard) id::text FROM `+orders+` ORDER BY shard, seq`)
	s.exec(`INSERT INTO postrider.inbox (consumer, id) SELECT 'billing', id FROM `+orders+` AND id::text <> ALL ($1)`, missed)
	report := decode[struct {
		Handled  int
		Messages []struct{ ID string }
	}](s, s.run(operator, "verify --json --route archive --consumer billing --grace 1ms --inbox "+s.url(superuser)))
	var got []string
	for _, m := range report.Messages {
		got = append(got, m.ID)
	}
	slices.Sort(got)
	slices.Sort(missed)
	if handled := column[int](s, `SELECT count(*) FROM postrider.inbox`)[0]; !slices.Equal(got, missed) || report.Handled != handled {
		s.t.Errorf("%d are handled and %v are missing, want %d and %v", report.Handled, got, handled, missed)
	}
}

// One key has stayed in its shard, and one has moved. Both have messages from before and after the split.
func checkErase(s *shop) {
	for _, key := range []string{spreadKey("shared", 1), spreadKey("shared", 5)} {
		s.run(operator, "erase --yes --topic orders --key "+key)
		if left := decode[admin.Page](s, s.run(operator, `list --json --payload "n" --key `+key)).Messages; len(left) > 0 {
			s.t.Errorf("%d messages of key %s still have a payload", len(left), key)
		}
	}
	if left := decode[admin.Page](s, s.run(operator, `list --json --payload "n" --key `+spreadKey("shared", 6))).Messages; len(left) == 0 {
		s.t.Error("the messages of another key were erased")
	}
}

func checkCleanup(s *shop) {
	if used := column[int](s, `SELECT DISTINCT shard FROM `+s.storedSQL()+` AS m`); len(used) != 8 {
		s.t.Fatalf("only the shards %v have messages", used)
	}
	relay := s.startRelay("--source poll --retention-sent 0s")
	s.awaitNone("the sent messages are deleted", `SELECT FROM `+s.storedSQL()+` AS m`)
	relay.Stop()
}

// The reshard moves most of the missing messages after verify has found them, and before it reads them again.
func TestVerifyReportsNothingAcrossASplit(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.write(s.functionPath(), "shared")
	s.finish(s.startRelay("--source poll"))
	lock, err := s.pool.Begin(t.Context())
	s.must(err)
	defer lock.Rollback(t.Context())
	_, err = lock.Exec(t.Context(), `LOCK postrider.inbox`)
	s.must(err)
	verify := s.startToEnd(operator, "verify --check --route archive --consumer billing --grace 1ms --inbox-timeout 5m --inbox "+s.url(superuser))
	s.awaitSome("verify waits for the inbox", `SELECT FROM pg_locks WHERE relation = 'postrider.inbox'::regclass AND NOT granted`)
	s.run(owner, "reshard --shards 16 --yes")
	s.must(lock.Rollback(t.Context()))
	s.expectEnd(verify, 1, "resharded meanwhile")
	if output := verify.Output.String(); strings.Contains(output, "billing") {
		t.Errorf("verify has printed a report:\n%s", output)
	}
}
