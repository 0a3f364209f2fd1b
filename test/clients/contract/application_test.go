//go:build unix

package contract

import (
	"net/http"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

func testOneChildAndOnePort(t *testing.T, db *database, w *worker) {
	_, metrics := w.get("/metrics")
	for _, h := range w.description.Handlers {
		if !strings.Contains(metrics, `route="`+db.route(h.Name)+`"`) {
			t.Errorf("/metrics lacks the route %s", h.Name)
		}
	}
	if status, body := w.get("/dashboard/"); status != http.StatusForbidden || !strings.Contains(body, "needs a login") {
		t.Errorf("/dashboard/ returns %d: %s", status, body)
	}
	if children := w.children(); len(children) != 1 {
		t.Errorf("the worker has the children %v, want one", children)
	}
}

var inSeparateCalls = everyVariant.except("only a dict can stop a postrider_work that has no signals",
	variant{django, inTransaction}, variant{django, call}, variant{django, batch}, task)

var oneNameTwice = []handler{{Name: "billing", Topic: "orders"}, {Name: "billing", Topic: "orders"}}

func TestOneNameTwiceInACallIsAnError(t *testing.T) {
	each(t, everyVariant.except("TASKS is a dict, so it cannot have a name twice", task), func(t *testing.T, v variant) {
		w := v.start(v.postgres(t), description{Handlers: oneNameTwice})
		if code := w.exitCode(); code <= 0 {
			t.Errorf("exit code %d, want a failure", code)
		}
		if len(w.events.linesWith("raised", "billing")) == 0 {
			t.Error("no error names the handler")
		}
	})
}

func TestOneNameInSeparateCallsWarns(t *testing.T) {
	each(t, inSeparateCalls, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Separate: true, Handlers: oneNameTwice})
		w.awaitLog("same name", "billing")
		db.enqueue(message("orders", "a", insert))
		db.await(1, "SELECT count(*) FROM effects")
	})
}

const (
	messageTrace = "4bf92f3577b34da6a3ce929d0e0e4736"
	callerTrace  = "0af7651916cd43dd8448eb211c80319c"
)

func testTraceAndContext(t *testing.T, db *database, w *worker) {
	traced, plain := message("traced", "traced", reportContext), message("traced", "plain", reportContext)
	traced.Headers = map[string]string{"traceparent": "00-" + messageTrace + "-00f067aa0ba902b7-01"}
	db.enqueue(traced)
	w.awaitEvents(1, "context traced")
	db.enqueue(plain)
	w.awaitEvents(1, "context plain")

	first, second := w.events.linesWith("context traced")[0], w.events.linesWith("context plain")[0]
	hasOneTrace := db.kind != batch
	if hasOneTrace && !strings.Contains(first, messageTrace) {
		t.Errorf("the message's trace is not continued: %s", first)
	}
	keepsCallersTrace := db.kind == batch && w.lang == golang // no middleware replaces it
	if strings.Contains(second, messageTrace) || (strings.Contains(second, callerTrace) && !keepsCallersTrace) {
		t.Errorf("a message without a trace joins another: %s", second)
	}
	for _, seen := range []string{first, second} {
		if !strings.HasSuffix(seen, " caller") {
			t.Errorf("the handler does not see the caller's context: %s", seen)
		}
	}
}

// In CI, TestLongCallDelaysOnlyItsKeyInADeploy stops a worker with running handlers.
func TestRunningHandlersFinishOnSIGTERM(t *testing.T) {
	testsize.Matrix(t)
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		billing, mail := message("billing", "a", waitFor("end"), insert), message("mail", "a", waitFor("end"), insert)
		db.enqueue(billing, mail)
		w := v.start(db, description{DrainMS: 120_000, Handlers: []handler{{Name: "billing"}, {Name: "mail"}}})
		w.awaitEvents(2, "started")
		w.awaitReady()
		w.terminate()
		w.await("the stop begins", func() error {
			return programs.Unless(w.hasReadiness(http.StatusOK) != nil, "the worker is ready")
		})

		w.open("end")
		if code := w.exitCode(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		db.awaitCommitted(billing, mail)
		w.awaitNoChildren()
	})
}
