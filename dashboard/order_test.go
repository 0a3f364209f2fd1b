package dashboard

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

func TestActionsRejectEmptyAndRepeatedFilters(t *testing.T) {
	d := start(t, Config{})
	lines := []string{"POST /actions?state=failed&topic= action=discard", "POST /actions?state=failed&error=+ action=discard", "POST /actions?state=failed&message=, action=discard"}
	for _, fields := range []string{`"topic":""`, `"ids":[]`, `"ids":null`, `"key":null`, `"until":"0001-01-01T00:00:00Z"`, `"key":"x","key":"y"`, `"kye":"x"`} {
		lines = append(lines, `POST /api/v1/actions {"action":"discard","filter":{"states":["failed"],`+fields+`}}`)
	}
	for _, line := range lines {
		if w := ask(d, line); w.Code != http.StatusBadRequest {
			t.Errorf("%s: status %d", line, w.Code)
		}
	}
}

func TestRetryIgnoresAnEmptyFieldIfAnotherSelects(t *testing.T) {
	d := start(t, Config{})
	prepare := func(action, fields string) *httptest.ResponseRecorder {
		return ask(d, `POST /api/v1/actions {"action":"`+action+`","filter":{`+fields+`}}`)
	}
	for name, value := range map[string]string{"states": `[]`, "topic": `""`, "key": `null`, "until": `"0001-01-01T00:00:00Z"`} {
		empty := `"` + name + `":` + value
		w := prepare("retry", `"type":"paid",`+empty)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"warnings":["filter.`+name+` is empty`) {
			t.Errorf("retry with %s: status %d: %s", empty, w.Code, w.Body)
		}
		for _, fields := range []string{empty, `"cause_text":"x",` + empty} {
			if w := prepare("retry", fields); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "filter."+name) {
				t.Errorf("retry with only %s: status %d: %s", fields, w.Code, w.Body)
			}
		}
		for _, action := range []string{"discard", "release", "replay"} {
			if w := prepare(action, `"type":"paid",`+empty); w.Code != http.StatusBadRequest {
				t.Errorf("%s with %s: status %d", action, empty, w.Code)
			}
		}
	}
}

func TestConfirmationAndResultShowTheSameCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWith(t, "**",
			outbox.Message{Topic: "a", NotBefore: time.Now().Add(time.Hour)}, outbox.Message{Topic: "b", Expires: time.Now().Add(time.Second)}, outbox.Message{Topic: "c"})
		time.Sleep(2 * time.Second)

		d := start(t, Config{Store: memstore.NewAdmin(store)})
		act := func(form string, texts ...string) {
			t.Helper()
			page := ask(d, "POST /actions?topic=a,b&"+form).Header().Get("Location")[1:]
			shows(t, d, "GET "+page, texts...)
			ask(d, "POST "+page+" step=start")
			synctest.Wait()
			shows(t, d, "GET "+page, `data-state="done"`, texts[0])
		}
		act("state=pending action=discard", "By state: 2 pending")
		act("state=discarded action=retry", "scheduled for the original time: 1", "Left out: 1 expired message", "Send now instead")
		act("state=scheduled action=discard", "Not yet due: 1")
		act("state=discarded action=retry&now=true&include_expired=true", "sent now: 1<br>Expired, but sent anyway: 1")
	})
}

func TestNamedMessagesAllowUnsetFields(t *testing.T) {
	var body orderBody
	err := body.Strict.UnmarshalJSON([]byte(`{"ids":["0198c0de-0000-7000-8000-000000004711"],"key":null,"topic":"","states":[]}`))
	if err != nil {
		t.Fatal(err)
	}
	if o, err := body.checked(); err != nil || len(o.Filter.IDs) != 1 {
		t.Errorf("%+v, %v", o, err)
	}
}
