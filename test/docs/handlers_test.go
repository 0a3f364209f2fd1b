package docs

import (
	"net/http"
	osexec "os/exec"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// The service that the guide shows starts on an empty database. One order reaches all three handlers.
func TestTheServiceWithoutABrokerRuns(t *testing.T) {
	url := pgtest.Database(t)
	binary := filepath.Join(t.TempDir(), "handlers")
	build := osexec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "../../examples/handlers")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	service := programs.Start(t, programs.Environment(t, "DATABASE_URL="+url, "ADDRESS=127.0.0.1:0"), binary)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, service.Said("listening on ")+"/orders/4711", nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
	pool := connect(t, url)
	programs.Eventually(t, "each handler has had its effect", nil, func() error {
		var rows string
		err := pool.QueryRow(t.Context(), `SELECT string_agg(concat_ws(' ', i.order_id, p.order_id, b.order_id), ', ') FROM invoices i, parcels p, bookings b`).Scan(&rows)
		return programs.Unless(rows == "4711 4711 4711", "%q, %v", rows, err)
	})
	service.Stop()
}
