package compat

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// The released manuals name these attributes of log lines, and postrider prove reads level, msg, state, reason and error.
func TestDocumentedLogAttributes(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	succeed(t, db, "migrate", "up")
	succeed(t, db, "send", "--topic", "orders", "--payload", "{}")
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer receiver.Close()
	key := filepath.Join(t.TempDir(), "hook.key")
	if err := os.WriteFile(key, []byte("whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="), 0o600); err != nil {
		t.Fatal(err)
	}
	relay := programs.Start(t, programs.Environment(t, programs.WithToken), programs.Postrider, "relay", "--db", db, "--http", "127.0.0.1:0",
		"--log-format", "json", "--to", receiver.URL+"#allow=127.0.0.1&secret_file="+key)

	for message, attributes := range map[string][]string{
		"postrider relay starts": {"level"},
		"the dashboard is ready": {"level", "url"},
		"polling":                {"state", "reason"},
		"unavailable":            {"route", "alarm", "error"},
	} {
		var line map[string]any
		programs.Eventually(t, "the log says "+message, nil, func() error {
			line = logLine(relay.Output.String(), message)
			return programs.Unless(line != nil, "it says %s", relay.Output.String())
		})
		for _, attribute := range attributes {
			if line[attribute] == nil {
				t.Errorf("%v lacks %s", line, attribute)
			}
		}
	}
}

// logLine returns the first line of a JSON log whose message contains the text, or nil.
func logLine(log, text string) map[string]any {
	for encoded := range strings.Lines(log) {
		var line map[string]any
		if json.Unmarshal([]byte(encoded), &line) != nil {
			continue
		}
		if message, _ := line["msg"].(string); strings.Contains(message, text) {
			return line
		}
	}
	return nil
}
