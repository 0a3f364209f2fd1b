//go:build unix

package contract

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// A deploy renames the handler billing to invoices, and removes the handler mail. It is rolled back, and repeated.
func TestRenamedAndRemovedHandlers(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		old := v.start(db, description{Handlers: []handler{{Name: "billing"}, {Name: "mail"}}})
		for _, name := range []string{"billing", "mail"} {
			m := message(name, "a", insert)
			db.enqueue(m)
			db.awaitCommitted(m)
		}

		var updated *worker
		if v.kind == task { // its name follows from its queue, so a renamed one gets no old messages
			updated = v.start(db, description{LeaseMS: 2000, Handlers: []handler{{Name: "billing"}}})
			old.stop()
		} else {
			updated = renameBilling(v, db, old)
		}

		updated.awaitLog("no process runs", "route remove "+db.route("mail"))
		updated.followRemoval(db, "no process runs")
		check(t, db.has(1, "SELECT count(DISTINCT route) FROM @cursor"))
	})
}

// renameBilling deploys the new name without continue at first, and then follows the advice.
func renameBilling(v variant, db *database, old *worker) (updated *worker) {
	invoices := handler{Name: "invoices", Topic: "billing"}
	mistaken := v.start(db, description{Handlers: []handler{invoices}})
	mistaken.awaitLog("only renamed", "continue: billing", "start: beginning")
	mistaken.awaitNotReady()
	eventually(db.t, "status names both options", func() error {
		code, status, _ := programs.Run(db.t, programs.Environment(db.t, "POSTRIDER_DB="+db.url), binary(), "status", "--check")
		return programs.Unless(code == 1 && strings.Contains(status, "continue: billing") && strings.Contains(status, "start: beginning"), "status says\n%s", status)
	})
	mistaken.stop()
	check(db.t, db.has(0, "SELECT count(*) FROM @cursor WHERE route = 'invoices'"))

	invoices.Continue = "billing"
	updated = v.start(db, description{LeaseMS: 2000, Handlers: []handler{invoices}})
	updated.awaitReady() // or a rolling deploy would never stop the old worker
	handled := message("billing", "b", insert)
	db.enqueue(handled)
	db.awaitSent("billing", 2)
	eventually(db.t, "both names are one destination", func() error {
		status := db.operate("status")
		return programs.Unless(!strings.Contains(status, "handler:billing"), "status says\n%s", status)
	})
	old.stop()

	latest := message("billing", "c", insert)
	db.enqueue(handled, latest)
	db.await(4, "SELECT count(*) FROM @messages WHERE route <> 'mail' AND state = 'sent'")
	db.operate("replay", "--route", "invoices", "--since", "24h", "--yes")
	db.await(0, "SELECT count(*) FROM @parked")
	db.expectNumbers("invoices", "c", "0")

	rolledBack := v.start(db, description{LeaseMS: 2000, Handlers: []handler{{Name: "billing"}}})
	rolledBack.awaitReady()
	updated.stop()
	afterwards := message("billing", "d", insert)
	db.enqueue(latest, afterwards)
	db.awaitCommitted(afterwards)
	db.await(0, "SELECT count(*) FROM @messages WHERE route <> 'mail' AND state = 'pending'")
	db.expectNumbers("billing", "c", "")
	check(db.t, db.has(1, "SELECT count(*) FROM effects WHERE k = 'b'"))

	updated = v.start(db, description{LeaseMS: 2000, Handlers: []handler{invoices}})
	rolledBack.stop()
	return updated
}

func (w *worker) stop() {
	w.t.Helper()
	w.terminate()
	if code := w.exitCode(); code != 0 {
		w.t.Errorf("exit code %d", code)
	}
}

var removalCommand = regexp.MustCompile(`route remove [\w.]+( --db '[^']+')?`)

// followRemoval runs the command that a warning suggests, and confirms it.
func (w *worker) followRemoval(db *database, warning string) {
	w.t.Helper()
	line := w.log.linesWith(warning)[0]
	env := programs.Environment(w.t, "POSTRIDER_DB="+db.url)
	login := must(url.Parse(db.url)).User.String() // the log hides it
	script := `"$0" ` + strings.Replace(removalCommand.FindString(line), "[redacted]", login, 1) + " --yes"
	if code, stdout, stderr := programs.Run(w.t, env, "/bin/sh", "-c", script, binary()); code != 0 {
		w.t.Fatalf("%s\nexit code %d\n%s%s", line, code, stdout, stderr)
	}
}
