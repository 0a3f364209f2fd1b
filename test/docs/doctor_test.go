package docs

import (
	"net/url"
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// What the document shows of the doctor's screen is on it, on a server such as the
// document tells of.
func TestDocumentedDoctor(t *testing.T) {
	at, err := url.Parse(pgtest.Server(t, "wal_level=replica").URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	pool := connect(t, at.String())
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	roles, err := pgstore.RolesScript(pgstore.Options{}, pgstore.Roles{})
	if err != nil {
		t.Fatal(err)
	}
	exec(t, pool, roles+`CREATE ROLE shop_relay LOGIN REPLICATION PASSWORD 'x'; GRANT postrider_relay TO shop_relay; REVOKE SELECT ON postrider.log_1 FROM postrider_relay`)
	at.User = url.UserPassword("shop_relay", "x")
	command := osexec.CommandContext(t.Context(), programs.Path(programs.Postrider), "doctor", "--db", at.String())
	command.Dir = t.TempDir() // without a file of settings
	screen, err := command.Output()
	if code := command.ProcessState.ExitCode(); code != 1 {
		t.Fatalf("exit code %d, %v: %s", code, err, screen)
	}
	shown := 0
	for _, block := range blocksOf(t, "../../docs/operate/status.md", "text", "Check the setup") {
		for line := range strings.Lines(block) {
			if line == "…\n" {
				continue
			}
			if shown++; !strings.Contains("\n"+string(screen), "\n"+line) {
				t.Errorf("not on the screen: %s%s", line, screen)
			}
		}
	}
	if shown < 5 {
		t.Errorf("only %d lines are shown", shown)
	}
}
