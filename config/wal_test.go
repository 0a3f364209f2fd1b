package config

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/text/clean"
)

// What this package takes for the name of a slot the stream takes too, and nothing
// else, and both keep as much of the log unless somebody says otherwise.
func TestSlotsAreTheStreams(t *testing.T) {
	if defaultMaxRetained != wal.DefaultMaxRetained {
		t.Errorf("%d bytes are kept here, %d there", defaultMaxRetained, wal.DefaultMaxRetained)
	}
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.OneOf(rapid.StringMatching(`[a-z0-9_]{62,65}`), rapid.StringMatching(`[a-z0-9_A-Zé][a-z0-9_A-Zé -]{0,9}\n?`)).Draw(t, "name")
		_, err := Load(Input{Flags: map[string]string{"wal.slot": name}, ReadFile: files(nil)})
		_, there := wal.New(wal.Config{Slot: clean.Trim(name)}) // which lacks the rest
		if (err == nil) == strings.Contains(there.Error(), "slot name") {
			t.Fatalf("%q: %v here, %v there", name, err, there)
		}
	})
}

// What is set for a stream that is turned off is told, and nothing more.
func TestSettingsOfAStreamThatIsOff(t *testing.T) {
	const text = "database: postgres://h/d\nwal: {slot: shop, max_retained: 2GiB}\n"
	c := load(t, text, "POSTRIDER_SOURCE=poll", "POSTRIDER_WAL_PUBLICATION=p")
	if c.WAL != (WAL{Slot: "shop", Publication: "p", MaxRetained: 2 << 30}) {
		t.Errorf("%+v", c.WAL)
	}
	var said []string
	for _, w := range c.Warnings {
		said = append(said, w.String())
	}
	want := []string{"postrider.yaml:2:13: wal.slot: has no effect while source is poll; ", "POSTRIDER_WAL_PUBLICATION: has no effect ", "postrider.yaml:2:33: wal.max_retained: has no effect "}
	for i, w := range want {
		if len(said) != len(want) || !strings.HasPrefix(said[i], w) {
			t.Errorf("warnings: %q, want %q", said, want)
		}
	}
	if c = load(t, text); len(c.Warnings) != 0 {
		t.Errorf("warnings: %v", c.Warnings)
	}
}
