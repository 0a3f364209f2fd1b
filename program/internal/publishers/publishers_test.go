package publishers

import (
	"io"
	"testing"

	"github.com/postrider/postrider/config"
)

func TestOnlyExplicitMaxAttemptsReachTheRelay(t *testing.T) {
	c, err := config.Load(config.Input{ReadFile: func(string) ([]byte, error) {
		return []byte(`routes:
- {name: unset, topics: [a], to: 'stdout:'}
- {name: explicit, topics: [b], to: 'stdout:', retry: {max_attempts: 10}}
- {name: changed-in-go, topics: [c], to: 'stdout:'}`), nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.Routes[2].Retry.MaxAttempts++
	routes, end, err := Routes(t.Context(), c, io.Discard, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	for i, want := range []int{0, 10, 11} {
		if got := routes[i].Retry.MaxAttempts; got != want {
			t.Errorf("%s: %d attempts, want %d", routes[i].Name, got, want)
		}
	}
}
