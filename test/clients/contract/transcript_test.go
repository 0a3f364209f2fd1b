//go:build unix

package contract

import (
	"slices"
	"strings"
	"sync"
)

// transcript keeps all that is written to a stream. It is safe for concurrent use.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(p)
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// linesWith returns the complete lines that contain all the parts.
func (t *transcript) linesWith(parts ...string) (found []string) {
	for line := range strings.Lines(t.String()) {
		line, complete := strings.CutSuffix(line, "\n")
		lacks := func(part string) bool { return !strings.Contains(line, part) }
		if complete && !slices.ContainsFunc(parts, lacks) {
			found = append(found, line)
		}
	}
	return found
}

// excerpt returns the beginning and the end.
func (t *transcript) excerpt() string {
	const keep = 2000
	text := t.String()
	if len(text) <= 2*keep {
		return text
	}
	return text[:keep] + "\n[…]\n" + text[len(text)-keep:]
}
