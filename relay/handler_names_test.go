package relay_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// startHandlers starts a relay with a handler for each word of names. "new<old" continues old.
func startHandlers(t *testing.T, store relay.Store, names string) (log *logFixture, stop func() error) {
	log = &logFixture{}
	config := relay.Config{Store: store, Logger: log.logger()}
	for word := range strings.FieldsSeq(names) {
		name, old, _ := strings.Cut(word, "<")
		route := handlerRoute(name, taking(0))
		route.Continue = old
		config.Routes = append(config.Routes, route)
	}
	_, stop = start(t, config)
	return log, stop
}

func TestNewHandlerWarnsIfItMayBeRenamed(t *testing.T) {
	for name, tc := range map[string]struct {
		stopped, running []string
		deployed         string
		warns            bool
	}{
		"renamed after a stop":         {stopped: []string{"billing"}, deployed: "invoices", warns: true},
		"renamed while the old runs":   {running: []string{"billing"}, deployed: "invoices", warns: true},
		"renamed beside another":       {running: []string{"billing mail"}, deployed: "invoices mail", warns: true},
		"stopped and renamed beside":   {stopped: []string{"billing mail"}, deployed: "invoices mail", warns: true},
		"added to the only worker":     {running: []string{"billing"}, deployed: "billing invoices"},
		"added to another application": {running: []string{"billing", "mail"}, deployed: "mail invoices"},
		"added to a stopped one":       {stopped: []string{"mail"}, running: []string{"billing"}, deployed: "mail invoices"},
		"added beside a rename":        {running: []string{"billing"}, deployed: "charges<billing invoices"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{})
				numbers(t, store, 1, "")
				for _, names := range tc.stopped {
					_, stop := startHandlers(t, store, names)
					time.Sleep(5 * time.Second)
					_ = stop()
				}
				for _, names := range tc.running {
					_, stop := startHandlers(t, store, names)
					defer stop()
				}
				time.Sleep(5 * time.Second)
				log, stop := startHandlers(t, store, tc.deployed)
				defer stop()
				time.Sleep(5 * time.Second)
				text := log.String()
				if strings.Contains(text, `level=WARN msg="new handler starts`) != tc.warns {
					t.Errorf("want a warning: %t; the log:\n%s", tc.warns, text)
				}
				if tc.warns && !strings.Contains(text, "other=billing") {
					t.Errorf("the log does not name the old handler:\n%s", text)
				}
			})
		})
	}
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
