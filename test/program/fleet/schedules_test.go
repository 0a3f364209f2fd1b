package fleet

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/programs"
)

// Both databases have the same row, as if they came from one template.
func TestFleetEnqueuesRunsInEachDatabase(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, 10*time.Second)
	var idByDatabase sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		var headers map[string]string
		_ = json.Unmarshal([]byte(request.Header.Get("postrider-headers")), &headers) // without them, the test fails
		idByDatabase.Store(headers["postrider-database"], request.Header.Get("webhook-id"))
	}))
	defer receiver.Close()
	settings, err := os.ReadFile(r.settings)
	must(t, err)
	settings = bytes.Replace(settings, []byte(r.to), []byte(receiver.URL+"/#signed=false&allow=127.0.0.1"), 1)
	settings = bytes.Replace(settings, []byte("routes: "), []byte("schedules: [{topic: cleanup, cron: '@yearly'}], routes: "), 1)
	must(t, os.WriteFile(r.settings, settings, 0o644))
	for _, name := range r.names {
		_, err := r.pool(name).Exec(t.Context(), `INSERT INTO postrider.cron (topic, id, expression, time_zone, route, reached)
			VALUES ('cleanup', md5('template')::uuid, '@yearly', 'UTC', 'all', now() - interval '2 years')`)
		must(t, err)
	}
	r.relay()
	ids := map[any]bool{}
	for _, name := range r.names {
		programs.Eventually(t, "the run arrives", nil, func() error {
			id, arrived := idByDatabase.Load(name)
			if arrived {
				ids[id] = true
			}
			return programs.Unless(arrived, "none names %s", name)
		})
	}
	if len(ids) != len(r.names) {
		t.Errorf("the runs have the IDs %v", ids)
	}
}
