package fleet

import (
	"os"
	"strings"
	"testing"
	"time"
)

// A new topic is owed in every database, also in those that an old relay ranks first for.
func TestANewTopicReachesEveryDatabase(t *testing.T) {
	t.Parallel()
	r := newRig(t, 6, 4*time.Second)
	wide, err := os.ReadFile(r.settings)
	must(t, err)
	must(t, os.WriteFile(r.settings, []byte(strings.Replace(string(wide), "'**'", "other", 1)), 0o644))
	old := r.relay()
	r.served(1, r.names, old)
	must(t, os.WriteFile(r.settings, wide, 0o644))
	next := r.relay()
	r.served(1, r.names, next)
	r.flows("in the rollout", r.names...)
	old.Stop()
	r.flows("afterwards", r.names...)
	next.Stop()
}
