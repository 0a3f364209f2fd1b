package orders

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/servers/pgserver"
)

// A closed terminal stops the demo in order. It can send its signal twice.
func TestDemoSurvivesAClosedTerminal(t *testing.T) {
	t.Parallel()
	dir := keepDir(t)
	d := startDemo(t, "--keep", dir, "--orders", "30")
	d.Said("30 orders placed")
	d.Signal(syscall.SIGHUP)
	d.End(syscall.SIGHUP)
	if code := d.Code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	run(t, environment(t), "orders", "demo", "--keep", dir, "--exit").expect(t, 30)
}

// The emulator loses what it has not written when it is killed. Here that is everything.
func TestDemoReplaysWhatAKillHasLost(t *testing.T) {
	t.Parallel()
	dir := keepDir(t)
	d := startDemo(t, "--keep", dir, "--orders", "5")
	d.says("verdict", "Nothing is lost: 5 orders in all four services, each once.")
	d.Kill()
	if err := os.RemoveAll(filepath.Join(dir, "sqlite", "aws")); err != nil {
		t.Fatal(err)
	}
	got := run(t, environment(t), "orders", "demo", "--keep", dir, "--exit").must(t)
	if rows := got.table(t); rows["fulfilments"] != 5 || rows["mails"] != 5 {
		t.Errorf("%s", got.stdout)
	}
}

func TestDemoShowsAStoppedDatabase(t *testing.T) {
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	d := startDemo(t, "--plain", "--postgres", server.URL("postgres"), "--orders", "1")
	const well = "Nothing is lost: 1 order in fulfilment, each once."
	d.says("verdict", well)
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.shows("/", `data-part="database" data-state="away"`)
	d.shows("/", `data-figure="verdict">PostgreSQL does not answer`)
	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.says("verdict", well)
	d.Stop()
}
