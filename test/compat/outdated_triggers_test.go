package compat

import (
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// printed returns what the pattern matches in the output of status.
func printed(t *testing.T, db, pattern string) string {
	t.Helper()
	out := succeed(t, db, "status")
	found := regexp.MustCompile(pattern).FindString(out)
	if found == "" {
		t.Fatalf("status prints no %s:\n%s", pattern, out)
	}
	return found
}

// The owner of Postrider's tables may not change the released triggers, which belong to other roles.
func TestStatusAdvisesHowToUpgradeReleasedTriggers(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as, handle := releasedRoles(t, version, db), connect(t, db)
		repairRestoredCapture(t, db, as)
		succeed(t, as("owner"), "migrate", "up")
		printed(t, as("viewer"), `NOTE: 2 tables have an outdated trigger: public.invoices, public.products\n`)
		if out := succeed(t, as("viewer"), "status", "--json"); strings.Contains(out, `"problem":`) {
			t.Errorf("status reports a fault:\n%s", out)
		}
		succeed(t, as("writer"), "backfill", "products", "--dry-run")
		writer := column(t, connect(t, as("writer")), `SELECT current_user`)[0]
		upgrade := printed(t, as("viewer"), `SELECT .*capture_upgrade.*`+writer+`.*`)
		if out := doctorSays(t, as("relay")); !strings.Contains(out, "capture_upgrade()") {
			t.Errorf("doctor lacks the advice:\n%s", out)
		}
		column(t, connect(t, as("writer")), upgrade)
		column(t, handle, upgrade)
		if out := succeed(t, as("viewer"), "status"); strings.Contains(out, "outdated trigger") {
			t.Errorf("the triggers are still outdated:\n%s", out)
		}
	}, "postgres")
}

func TestReleasedCaptureWithoutItsSequenceIsAFault(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, releasedRoles(t, version, db)("owner"), "migrate", "up") // which may not upgrade the trigger
		handle := connect(t, db)
		column(t, handle, "DROP SEQUENCE "+column(t, handle, `SELECT relname FROM pg_class WHERE relname ~ '^postrider_capture_.*_last$'`)[0])
		printed(t, db, `ERROR: .*captured table public.products has lost the sequence`)
		if code, _, _ := programs.Run(t, programs.Environment(t), programs.Postrider, "backfill", "products", "--yes", "--db", db); code != 1 {
			t.Errorf("backfill ends with the code %d", code)
		}
		column(t, handle, printed(t, db, `SELECT "postrider".capture\(.*`))
		column(t, handle, `INSERT INTO products VALUES (41, 'new', 0)`)
		if out := succeed(t, db, "status"); strings.Contains(out, "lost the sequence") {
			t.Errorf("the fault remains:\n%s", out)
		}
	}, "postgres")
}
