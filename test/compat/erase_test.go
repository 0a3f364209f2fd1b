package compat

import (
	"net/url"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// Only an operator may erase, and only after the script for the roles has run again.
func TestWhoMayErase(t *testing.T) {
	t.Parallel()
	db := released(t, second, "postgres")
	as := releasedRoles(t, second, db)
	succeed(t, as("owner"), "migrate", "up")
	refused := func(role string) {
		t.Helper()
		code, out, errs := programs.Run(t, programs.Environment(t), programs.Postrider, "erase", "--key", "s1", "--keys-too", "--yes", "--db", as(role))
		if code != 1 || !strings.Contains(errs, "migrate print --roles") {
			t.Errorf("%s: exit %d: %s%s", role, code, out, errs)
		}
	}
	refused("operator")

	script := []string{"migrate", "print", "--roles", "--shards", column(t, connect(t, db), `SELECT value FROM postrider.meta WHERE name = 'shards'`)[0]}
	for _, role := range []string{"owner", "writer", "relay", "viewer", "operator", "consumer"} {
		login, err := url.Parse(as(role))
		if err != nil {
			t.Fatal(err)
		}
		script = append(script, "--"+role, login.User.Username())
	}
	if _, err := connect(t, db).ExecContext(t.Context(), succeed(t, db, script...)); err != nil {
		t.Fatal(err)
	}
	refused("viewer")
	refused("relay")
	if out := succeed(t, as("viewer"), "erase", "--key", "s1", "--dry-run"); !strings.Contains(out, "would erase") || !strings.Contains(out, "the adopted table public.") {
		t.Errorf("a viewer's count: %s", out)
	}
	if out := succeed(t, as("operator"), "erase", "--key", "s1", "--keys-too", "--yes"); !strings.HasPrefix(out, "erased ") {
		t.Errorf("an operator's erasure: %s", out)
	}
}

// The rows of a dump have the transaction ids of another cluster. Once they are erased, they must not
// look like new messages whose numbers were used before.
func TestEraseRestoredRows(t *testing.T) {
	t.Parallel()
	db := released(t, second, "postgres")
	succeed(t, db, "migrate", "up")
	handle := connect(t, db)
	if _, err := handle.ExecContext(t.Context(), `UPDATE postrider.log_0 SET xid = (pg_current_xact_id()::text::bigint + 1)::text::xid8`); err != nil {
		t.Fatal(err)
	}
	succeed(t, db, "erase", "0/1", "--yes")
	if got := column(t, handle, `SELECT xid::text FROM postrider.log_0 WHERE seq = 1`); got[0] != "0" {
		t.Errorf("the row has the xid %s, which is not above its xmin", got)
	}
}
