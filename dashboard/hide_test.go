package dashboard

import (
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Each marker fits into one line of a hex dump.
const (
	inPayload      = "PAYLOAD-MARK"
	inHeader       = "HEADER-MARK"
	inTenant       = "TENANT-MARK"
	inTimer        = "TIMER-MARK"
	inTimersHeader = "TIMERS-HEADER"
	inAnswer       = "ANSWER-MARK"
	inError        = "ERROR-MARK"

	markedAnswer = "the receiver answered 422 Unprocessable Entity: " + inAnswer
)

var markers = []string{
	inPayload, inHeader, inTenant, inTimer, inTimersHeader, inAnswer, inError,
	base64.StdEncoding.EncodeToString([]byte(inPayload)), base64.StdEncoding.EncodeToString([]byte(inTimer)),
}

// refusing fails each message with this error.
type refusing string

func (text refusing) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i := range results {
		results[i].Err = outbox.Retryable(errors.New(string(text)))
	}
	return results
}

// withMarkers starts a dashboard whose route r has a failed message, a blocked one, a tenant's backlog and a timer.
// The handler of route h has failed on the same messages.
func withMarkers(t *testing.T, hide []string) (d *Dashboard, timerID string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	store, err := sqlitestore.Open(ctx, filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
	check(err)
	t.Cleanup(func() { check(store.Close()) })

	m := outbox.Message{Topic: "orders", Key: "k", Payload: []byte(inPayload), Headers: map[string]string{"iban": inHeader}}
	timer := outbox.Timer{Message: outbox.Message{
		ID: uuid.New(), Topic: "orders", Key: "k", NotBefore: time.Now().AddDate(100, 0, 0),
		Payload: []byte(inTimer), Headers: map[string]string{"iban": inTimersHeader},
	}}
	writer := outbox.NewWriter(sqlitestore.SQL{})
	tx, err := store.DB().BeginTx(ctx, nil)
	check(err)
	check(errors.Join(writer.Enqueue(ctx, tx, m, m), writer.Schedule(ctx, tx, timer), tx.Commit()))

	route := relay.Route{
		Name: "r", Topics: []string{"orders"}, To: "https://hooks.example", Publisher: refusing(markedAnswer),
		OnFailure: relay.Hold, Retry: relay.RetryPolicy{MaxAttempts: 1},
	}
	handler := route
	handler.Name, handler.To, handler.Publisher = "h", "handler:h", refusing("no such customer: "+inError)
	r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route, handler}, Logger: slog.New(slog.DiscardHandler)})
	check(err)
	untilEnd(t, r.Run)
	_, err = store.Look(ctx, storage.Member{Owner: "other", Routes: []string{"another"}}, time.Hour)
	check(err)
	check(store.Report(ctx, "other", storage.Report{
		Troubles: []storage.Trouble{
			{Route: "r", Class: "unavailable", Alarm: true, Error: markedAnswer, Count: 1},
			{Route: "h", Class: "unavailable", Alarm: true, Error: inError, Count: 1},
		},
		Backlogs: []storage.Backlog{{Route: "r", TenantHeader: "tenant", Tenants: []storage.BacklogEntry{{Name: inTenant, Messages: 700}}}},
	}))
	time.Sleep(2 * time.Second)

	// An operator at the command line sees all errors, and the audit log quotes them.
	unhidden := admin.New(sqlitestore.NewAdmin(store.DB()))
	groups, err := unhidden.Groups(ctx, admin.Filter{}, nil)
	check(err)
	for _, g := range groups.Groups {
		filter := g.Filter()
		filter.Error = g.Error
		_, err = unhidden.Act(ctx, admin.Request{Action: admin.Retry, Filter: filter, By: "anna"})
		check(err)
	}
	time.Sleep(2 * time.Second)

	// The handler's errors stay stored when its route becomes a webhook.
	_, err = store.DB().ExecContext(ctx, "UPDATE postrider_cursor SET destination = 'https://hooks.example/h' WHERE route = 'h'")
	check(err)

	doctor := func(context.Context) ([]Check, error) {
		return []Check{{Name: "routes", Level: "error", Text: markedAnswer}}, nil
	}
	return start(t, Config{Store: sqlitestore.NewAdmin(store.DB()), HidePayloads: hide, Doctor: doctor}), timer.ID.String()
}

// askEverything calls each with the answers of all pages and endpoints. It fails if one of them accepts no request.
func askEverything(t *testing.T, d *Dashboard, timerID string, each func(line, body string)) {
	prepare := func(form string) string {
		return strings.TrimPrefix(ask(d, "POST /actions?"+form).Header().Get("Location"), "./action?id=")
	}
	retry := prepare("state=failed action=retry")
	ask(d, "POST /action?id="+retry+" step=start")
	time.Sleep(2 * time.Second)
	ids := []string{"1", "2", retry, prepare("route=r action=discard"), prepare("state=timer action=discard")}

	queries := []string{
		"", "route=r", "state=failed", "state=timer", "preview=true", "state=timer&preview=true", "payload=mark", "q=k",
		"id=0/1", "id=0/1&as=hex", "id=0/2", "id=" + timerID,
	}
	for _, id := range ids {
		queries = append(queries, "id="+id)
	}
	var paths []string
	for path := range pages {
		paths = append(paths, "GET /"+path)
	}
	for _, e := range d.endpoints() {
		paths = append(paths, e.method+" "+apiPrefix+e.path)
	}
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for _, path := range paths {
		var lines []string
		switch {
		case wildcard.MatchString(path):
			for _, value := range append([]string{"r"}, ids...) {
				lines = append(lines, wildcard.ReplaceAllString(path, value))
			}
		case strings.HasPrefix(path, "POST"):
			lines = []string{path, path + ` {"action":"retry","filter":{"states":["failed"]}}`}
		default:
			for _, query := range queries {
				lines = append(lines, path+"?"+query)
			}
		}
		accepted := false
		for _, line := range lines {
			w := ask(d, line)
			accepted = accepted || w.Code == http.StatusOK || w.Code == http.StatusForbidden
			each(line, w.Body.String())
		}
		if !accepted {
			t.Errorf("%s accepts none of the requests: add one", path)
		}
	}
}

func TestNoPageOrEndpointShowsHiddenContent(t *testing.T) {
	for _, hide := range []string{"r", "*"} {
		synctest.Test(t, func(t *testing.T) {
			d, timerID := withMarkers(t, []string{hide})
			askEverything(t, d, timerID, func(line, body string) {
				for _, marker := range markers {
					if strings.Contains(body, marker) {
						t.Errorf("hide %s: %s shows %s", hide, line, marker)
					}
				}
			})
		})
	}
}

func TestNoSearchFindsAHiddenError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := withMarkers(t, []string{"r"})
		shows(t, d, "GET /messages?error="+inError, "hide some errors")
		for _, search := range []string{"messages?error=", "failures?error="} {
			lacks(t, d, "GET /api/v1/"+search+inError, `"route":"h"`)
			lacks(t, d, "GET /api/v1/"+search+"422", `"route":"r"`)
		}
	})
}

func TestMarkersAreShownUnlessHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, timerID := withMarkers(t, nil)
		var all strings.Builder
		askEverything(t, d, timerID, func(_, body string) { all.WriteString(body) })
		for _, marker := range markers {
			if !strings.Contains(all.String(), marker) {
				t.Errorf("nothing shows %s", marker)
			}
		}
		shows(t, d, "GET /api/v1/message?id=0/1", `"attempts":[`)
	})
}
