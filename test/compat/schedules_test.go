package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// The released script runs after the migration, so no role may change the table of schedules.
func TestARelayWithoutPrivilegesOnSchedules(t *testing.T) {
	only(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		as := releasedRoles(t, version, db)
		relayOnce := func(settings string) (code int, said string) {
			path := filepath.Join(t.TempDir(), "postrider.yaml")
			if err := os.WriteFile(path, []byte("routes: [{name: cleanup, topics: [cleanup], to: 'stdout:'}]\n"+settings), 0o600); err != nil {
				t.Fatal(err)
			}
			code, _, said = programs.Run(t, programs.Environment(t), programs.Postrider, "relay", "--once", "--config", path, "--db", as("relay"))
			return code, said
		}
		if code, said := relayOnce(""); code != 0 || strings.Contains(said, "of schedules") {
			t.Errorf("without a schedule, the exit code is %d:\n%s", code, said)
		}
		const schedule = "schedules: [{topic: cleanup, cron: '0 0 1 1 *'}]"
		if code, said := relayOnce(schedule); code == 0 || !strings.Contains(said, "no privileges on the table of schedules") {
			t.Errorf("with a schedule, the exit code is %d:\n%s", code, said)
		}

		level, text, steps := privilegesOf(t, as("relay"))
		if level != "warning" || !strings.Contains(text, "lacks privileges on timers or schedules") {
			t.Fatalf("doctor says %s: %s", level, text)
		}
		for _, grant := range steps[1:] {
			if _, err := connect(t, db).ExecContext(t.Context(), grant); err != nil {
				t.Fatalf("%s: %v", grant, err)
			}
		}
		if code, said := relayOnce(schedule); code != 0 {
			t.Errorf("after the grants of doctor, the exit code is %d:\n%s", code, said)
		}
	}, "postgres", "mysql")
}
