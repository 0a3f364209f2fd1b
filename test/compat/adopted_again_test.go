package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// A trigger up to 0.7.0 makes the same ids until somebody follows the advice of status. That keeps the
// pending and failed messages. Their rows are still marked, and a repair does not send them again.
func TestReleasedAdoptionIsAdoptedAgain(t *testing.T) {
	repeating := ends(versions[slices.Index(versions, second):slices.Index(versions, eighth)])
	each(t, func(string) []string { return repeating }, func(t *testing.T, version, kind string) {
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

// 0.7.0 has adopted a table, whose salt is changed in the overlap. After the upgrade, the rows of both triggers are sent.
func TestReleasedTriggerIsUpgradedInTheOverlap(t *testing.T) {
	testsize.Matrix(t) // TestReleasedAdoptionIsAdoptedAgain upgrades the trigger in that release's dump
	t.Parallel()
	eachWayToFinishRows(t, func(d *deployment.Deployment, flags string) {
		d.Binary = programs.Released(d.T, seventh)
		adoptMails(d, flags)
		d.Exec(`SELECT ` + column(d.T, d.SQL, `SELECT oid::regproc::text FROM pg_proc WHERE proname ~ '^adopted_.*_claim$'`)[0] + `(new_ids => true)`)
		d.Exec(`INSERT INTO mails (payload) VALUES ('second salt')`)

		d.Binary = programs.Postrider
		d.Run(0, "migrate up")
		d.Run(0, printed(d.T, d.URL, `adopt --table public.mails --again --yes`))
		d.Exec(`INSERT INTO mails (payload) VALUES ('random')`)
		switchAndSendMails(d, programs.Postrider, 3)
	})
}

// The latest release sends and marks the rows of today's trigger, as in a rolling deploy or after a rollback.
func TestReleasedRelayBesideAnUpgradedTrigger(t *testing.T) {
	t.Parallel()
	eachWayToFinishRows(t, func(d *deployment.Deployment, flags string) {
		previous := programs.Released(d.T, latest)
		d.Binary = previous
		adoptMails(d, flags)

		d.Binary = programs.Postrider
		d.Run(0, "migrate up")
		d.Run(0, "adopt --table mails --again --yes")
		d.Exec(`INSERT INTO mails (payload) VALUES ('after the upgrade')`)
		switchAndSendMails(d, previous, 2)
	})
}

// eachWayToFinishRows runs a test with the flags of adopt for marking sent rows, and in the matrix for deleting them.
func eachWayToFinishRows(t *testing.T, test func(d *deployment.Deployment, flags string)) {
	for _, name := range testsize.Sample([]string{"marked", "deleted"}, "marked") {
		flags := map[string]string{"deleted": " --delete-sent"}[name]
		t.Run(name, func(t *testing.T) { test(deployment.New(t, pgtest.Database(t)), flags) })
	}
}

// adoptMails begins an overlap with two rows. The first is for the application's old relay.
func adoptMails(d *deployment.Deployment, flags string) {
	d.Exec(`CREATE TABLE mails (id serial PRIMARY KEY, key text DEFAULT 'k', payload text, status text DEFAULT 'pending')`)
	d.Run(0, "migrate up --shards 2")
	d.Run(0, "adopt --table mails --yes"+flags)
	d.Exec(`INSERT INTO mails (payload) VALUES ('by the old relay'), ('before the upgrade')`)
}

// switchAndSendMails ends the overlap. Then a binary sends the pending rows, and undoes the adoption.
func switchAndSendMails(d *deployment.Deployment, binary string, pending int) {
	d.Exec(`UPDATE mails SET status = 'sent' WHERE id = 1`)
	d.Run(0, "adopt --table mails --switch --yes", fmt.Sprintf("starts with %d messages", pending))
	d.Run(0, "adopt --table mails --repair --yes", "Enqueued 0 missed rows")

	d.Binary = binary
	d.Run(0, "status")
	if sent := d.Run(0, "relay --route mails --to stdout: --once"); strings.Count(sent, "\n") != pending {
		d.T.Errorf("the relay has sent:\n%s", sent)
	}
	expectColumn(d.T, d.SQL, `SELECT payload FROM mails WHERE status <> 'sent'`)
	d.Run(0, "adopt --table mails --undo --yes")
	expectColumn(d.T, d.SQL, `SELECT proname FROM pg_proc WHERE proname ~ '^adopted_'`)
}

func doctorSays(t *testing.T, db string) string {
	t.Helper()
	_, out, _ := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+db), programs.Postrider, "doctor")
	return out
}
