package dashboard_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// echoed returns the error of a webhook whose receiver refuses a message and repeats its payload.
func echoed(t *testing.T, m outbox.Message) string {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		http.Error(w, string(body), http.StatusUnprocessableEntity)
	}))
	defer receiver.Close()
	p, err := webhookbroker.NewPublisher(webhookbroker.PublisherConfig{URL: receiver.URL, Unsigned: true, Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	return fmt.Sprint(p.Publish(t.Context(), []outbox.Message{m})[0].Err)
}

func TestHiddenAnswers(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	const secret = "Lovelace"
	m := incident.Order("k")
	m.Payload = []byte(secret)
	refusal := echoed(t, m)
	o.Poison(m, refusal)
	doctor := func(context.Context) ([]dashboard.Check, error) {
		return []dashboard.Check{{Name: "routes", Level: "error", Text: refusal}}, nil
	}
	for route, hidden := range map[string]bool{"*": true, "orders": true, "billing": false} {
		c := newClient(t, o.Dashboard(dashboard.Config{HidePayloads: []string{route}, Doctor: doctor}))
		for _, path := range []string{"messages", "messages?state=failed", "failures", "keys", "message?id=" + m.ID.String()} {
			if all := c.api("GET /"+path, "", 200) + c.page(path, 200); strings.Contains(all, secret) == hidden || strings.Contains(all, "422 Unprocessable") == hidden {
				t.Errorf("hide %s: %s: the answer should be hidden: %v", route, path, hidden)
			}
		}
		if found := c.api("GET /messages?error="+secret, "", 200); strings.Contains(found, m.ID.String()) == hidden {
			t.Errorf("hide %s: a search finds %s", route, found)
		}
		if all := c.api("GET /status", "", 200, "(hidden)") + c.api("GET /doctor", "", 200, "422"); strings.Contains(all, secret) {
			t.Errorf("hide %s: %s", route, all)
		}
	}
}

// The doctor of the program reads the status itself.
func TestHiddenErrorsOfAHandler(t *testing.T) {
	incident.OnBoth(t, func(t *testing.T, o *incident.Outbox) {
		const secret = "Lovelace"
		stop := o.Relay("one")
		m := incident.Order("k")
		o.Poison(m, "no customer "+secret)
		stop()
		o.Exec("UPDATE @cursor SET destination = 'handler:orders'")
		for route, hidden := range map[string]bool{"orders": true, "": false} {
			env := programs.Environment(t, "POSTRIDER_DB="+o.URL, programs.WithToken, "POSTRIDER_DASHBOARD_HIDE_PAYLOADS="+route)
			c := newClient(t, programs.Start(t, env, programs.Postrider, "dashboard", "--http", "127.0.0.1:0").Said("url="))
			for _, path := range []string{"doctor", "status", "failures", "keys", "messages", "message?id=" + m.ID.String()} {
				if answer := c.api("GET /"+path, "", 200); strings.Contains(answer, secret) == hidden {
					t.Errorf("hide %q: %s: %s", route, path, answer)
				}
			}
		}
	})
}

func TestPayloadIsEscapedOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	m := incident.Order("k")
	m.Payload = []byte("a\u202eb\u009b2J\x1b\xff")
	o.Enqueue(m)
	env, args := programs.Environment(t, "POSTRIDER_DB="+o.URL, "TERM="), []string{"show", m.ID.String(), "--payload"}
	if _, out, said := programs.Run(t, env, programs.Postrider, args...); out != string(m.Payload) {
		t.Errorf("in a pipe: %q %s", out, said)
	}
	cmd := exec.Command(programs.Path(programs.Postrider), args...)
	cmd.Env = env
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	shown, _ := io.ReadAll(terminal) // Linux ends it with an error
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	if want := `a\u202eb\u009b2J\x1b\xff`; strings.TrimSpace(string(shown)) != want {
		t.Errorf("on a terminal: %q, want %q", shown, want)
	}
}
