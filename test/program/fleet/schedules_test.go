package fleet

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestFleetEnqueuesRunsInEachDatabase(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, 10*time.Second)
	settings, err := os.ReadFile(r.settings)
	must(t, err)
	// The route leaves the runs alone, because its consumer takes only the rig's own messages.
	settings = bytes.Replace(settings, []byte("routes: [{name: all, topics: ['**']"),
		[]byte("schedules: [{topic: cleanup, cron: '@yearly'}], routes: [{name: all, topics: [load]"), 1)
	must(t, os.WriteFile(r.settings, settings, 0o644))
	for _, name := range r.names {
		_, err := r.pool(name).Exec(t.Context(), `INSERT INTO postrider.cron (topic, id, expression, time_zone, route, reached)
			VALUES ('cleanup', gen_random_uuid(), '@yearly', 'UTC', 'all', now() - interval '2 years')`)
		must(t, err)
	}
	r.relay()
	for _, name := range r.names {
		pool := r.pool(name)
		programs.Eventually(t, "the run is enqueued", nil, func() error {
			var hasRun bool
			must(t, pool.QueryRow(t.Context(), "SELECT last_run IS NOT NULL FROM postrider.cron").Scan(&hasRun))
			return programs.Unless(hasRun, "%s has none", name)
		})
	}
}
