package adopt_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// Another route would send the rows beside the old relay, and never mark them.
func TestToDoesNotBeginToSendTheRowsOfAnotherRoute(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer receiver.Close()
	relay := func(flags ...string) []string {
		return append([]string{"relay", "--once", "--to", receiver.URL + "#signed=false&allow=127.0.0.1"}, flags...)
	}
	r := newRig(t, plainTable+`CREATE TABLE mails (LIKE outbox INCLUDING ALL)`)
	r.adopt()
	r.exec(`INSERT INTO outbox (payload) VALUES ('a')`)

	r.run(2, "--route outbox", relay()...)
	r.run(0, "", "relay", "--once", "--to", "stdout:") // a look at the messages does not establish the route
	r.run(2, "--route outbox", relay()...)
	if n := requests.Load(); n != 0 {
		t.Fatalf("the receiver got %d requests before the switch", n)
	}

	r.run(0, "", relay("--route", "audit", "--change-route")...)
	r.run(0, "", relay("--route", "audit")...) // a route that sends already is never stopped

	r.adopt("--switch")
	r.run(0, "", relay("--route", "outbox")...)
	r.await(`SELECT status FROM outbox`, "sent")

	b := r.relayAs("orders", "outbox")
	r.exec(`INSERT INTO outbox (payload) VALUES ('b')`)
	b.gets("b")
	b.stop()
	r.run(2, "--route orders", relay()...)

	r.run(0, "", "adopt", "--table", "mails", "--yes")
	r.run(2, "its own topics", relay("--route", "mails")...)
}
