package relay_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

func startHandlers(t *testing.T, store relay.Store, names string) (log *logFixture, stop func() error) {
	log = &logFixture{}
	_, stop = start(t, relay.Config{Store: store, Logger: log.logger(), Routes: handlersNamed(names)})
	return log, stop
}

// handlersNamed returns a handler for each word of names. "new<old" continues old, and "new!" starts at the beginning.
func handlersNamed(names string) (routes []relay.Route) {
	for word := range strings.FieldsSeq(names) {
		word, hasStart := strings.CutSuffix(word, "!")
		name, old, _ := strings.Cut(word, "<")
		route := handlerRoute(name, taking(0))
		route.Continue = old
		if hasStart {
			route.Start = relay.StartBeginning
		}
		routes = append(routes, route)
	}
	return routes
}

func TestWorkerWarnsOnceOfAHandlerThatNobodyRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		log, stop := startHandlers(t, store, "mail")
		defer stop()
		for range 4 { // another application that restarts
			_, stopOther := startHandlers(t, store, "billing")
			time.Sleep(time.Minute)
			_ = stopOther()
			time.Sleep(30 * time.Second)
		}
		if text := log.String(); strings.Contains(text, "level=WARN") {
			t.Errorf("a warning after short stops:\n%s", text)
		}
		time.Sleep(10 * time.Minute)
		if text := log.String(); strings.Count(text, "level=WARN") != 1 || !strings.Contains(text, `run: postrider route remove billing"`) {
			t.Errorf("want one warning with the command:\n%s", text)
		}
	})
}
