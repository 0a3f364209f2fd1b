package orders

import (
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/servers/pgserver"
)

// A closed terminal stops the demo in order. It can send its signal twice.
func TestDemoSurvivesAClosedTerminal(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) { // under nohup, the demo would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	dir := keepDir(t)
	d := startDemo(t, "--keep", dir, "--orders", "30")
	d.Said("30 orders placed")
	d.Signal(syscall.SIGHUP)
	d.End(syscall.SIGHUP)
	if code := d.Code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	got := run(t, environment(t), "orders", "demo", "--keep", dir, "--exit").must(t)
	if rows := got.table(t); rows["orders"] != 30 || rows["mails"] != 30 {
		t.Errorf("%s", got.stdout)
	}
}

// A kill loses what the emulator has not written: items, and messages that a service has not handled
// yet. It can also come between a mail and its record. Deleted files stand for each of these.
func TestDemoReplaysWhatAKillHasLost(t *testing.T) {
	t.Parallel()
	const whole = "Nothing is lost: 5 orders in all four services, each once."
	dir := keepDir(t)
	d := startDemo(t, "--keep", dir, "--orders", "5")
	d.says("verdict", whole)
	for _, lost := range [][]string{{"aws"}, {"aws/sqs.json", "analytics.db*"}, {"aws", "notification.db*"}} {
		d.Kill()
		for _, pattern := range lost {
			files, _ := filepath.Glob(filepath.Join(dir, "sqlite", pattern))
			for _, file := range files {
				if err := os.RemoveAll(file); err != nil {
					t.Fatal(err)
				}
			}
		}
		d = startDemo(t, "--keep", dir)
		d.says("verdict", whole)
	}
	d.Stop()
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
