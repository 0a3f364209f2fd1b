package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// The released trigger makes the same ids until somebody follows the advice of status. That keeps the
// pending and failed messages. Their rows are still marked, and a repair does not send them again.
func TestReleasedAdoptionIsAdoptedAgain(t *testing.T) {
	eachSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		succeed(t, db, "migrate", "up")
		const messagesSQL = `SELECT (postrider.adopted_invoices_0586f3_read(r))::text FROM invoices AS r ORDER BY id`
		before := column(t, handle, messagesSQL)
		repeatsID := func() bool {
			t.Helper()
			tx, err := handle.BeginTx(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer tx.Rollback()
			const insert = `INSERT INTO invoices VALUES (90, 'a', '', '90');`
			if _, err := tx.ExecContext(t.Context(), insert+`DELETE FROM invoices WHERE id = 90;`+insert); err != nil {
				t.Fatal(err)
			}
			var repeats bool
			if err := tx.QueryRowContext(t.Context(), `SELECT count(DISTINCT id) = 1 FROM postrider.messages WHERE payload = '90'`).Scan(&repeats); err != nil {
				t.Fatal(err)
			}
			return repeats
		}
		if !repeatsID() {
			t.Error("the migration has changed the trigger's ids")
		}

		printed(t, db, `NOTE: .*public.invoices has an older trigger`)
		succeed(t, db, strings.Fields(printed(t, db, `adopt --table public.invoices --again --yes`))...)
		if repeatsID() {
			t.Error("the upgraded trigger repeats an id")
		}
		if got := column(t, handle, messagesSQL); !slices.Equal(got, before) {
			t.Errorf("the messages have changed from %q to %q", before, got)
		}
		if out := doctorSays(t, db); strings.Contains(out, "invoices --again") {
			t.Errorf("doctor still warns:\n%s", out)
		}
		expectOutput(t, db, "adopt --table invoices --repair --yes", "Enqueued 0 missed rows")
		finishAdopted(t, db, func(string) string { return db })
	}, "postgres")
}

// The tables of the last release are upgraded in the overlap, after their salt was changed. A released relay
// then sends and marks the rows of both triggers, as in a rolling deploy or after a rollback.
func TestReleasedRelayBesideAnUpgradedTrigger(t *testing.T) {
	t.Parallel()
	previous := programs.Released(t, seventh)
	for name, flags := range map[string]string{"marked": "", "deleted": " --delete-sent"} {
		t.Run(name, func(t *testing.T) {
			db := pgtest.Database(t)
			handle := connect(t, db)
			runPrevious := func(command string) string {
				t.Helper()
				code, stdout, stderr := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+db), previous, strings.Fields(command)...)
				if code != 0 {
					t.Fatalf("%s: exit code %d\n%s%s", command, code, stdout, stderr)
				}
				return stdout
			}
			insert := func(payload string) { column(t, handle, `INSERT INTO mails (payload) VALUES ('`+payload+`')`) }
			column(t, handle, `CREATE TABLE mails (id serial PRIMARY KEY, key text DEFAULT 'k', payload text, status text DEFAULT 'pending')`)
			runPrevious("migrate up --shards 2")
			runPrevious("adopt --table mails --yes" + flags)
			insert("by the old relay")
			insert("first salt")
			column(t, handle, `SELECT `+column(t, handle, `SELECT oid::regproc::text FROM pg_proc WHERE proname ~ '^adopted_.*_claim$'`)[0]+`(new_ids => true)`)
			insert("second salt")

			succeed(t, db, "migrate", "up")
			succeed(t, db, strings.Fields(printed(t, db, `adopt --table public.mails --again --yes`))...)
			insert("random")
			column(t, handle, `UPDATE mails SET status = 'sent' WHERE id = 1`)
			expectOutput(t, db, "adopt --table mails --switch --yes", "starts with 3 messages")
			expectOutput(t, db, "adopt --table mails --repair --yes", "Enqueued 0 missed rows")

			runPrevious("status")
			if sent := runPrevious("relay --route mails --to stdout: --once"); strings.Count(sent, "\n") != 3 {
				t.Errorf("the released relay has sent:\n%s", sent)
			}
			expectColumn(t, handle, `SELECT payload FROM mails WHERE status <> 'sent'`)
			runPrevious("adopt --table mails --undo --yes")
			expectColumn(t, handle, `SELECT proname FROM pg_proc WHERE proname ~ '^adopted_'`)
		})
	}
}

func doctorSays(t *testing.T, db string) string {
	t.Helper()
	_, out, _ := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+db), programs.Postrider, "doctor")
	return out
}
