package cli

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"unicode"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

func TestSafe(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "",
		"orders 4711 ü 🐎":          "orders 4711 ü 🐎",
		"\x1b[2J\a\x7f":            `\x1b[2J\a\x7f`,
		"a\nb\r\t\x00":             `a\nb\r\t\x00`,
		"abc\u202edef\u2066\ufeff": `abc\u202edef\u2066\ufeff`,
		"\xff\xfeok":               `\xff\xfeok`,
		"\u009b31m":                `\u009b31m`, // one character that begins a control sequence
		"\ufffd":                   "\ufffd",
	} {
		if got := display.Safe(text); got != want {
			t.Errorf("%q is shown as %q, want %q", text, got, want)
		}
	}
	if got := phrase.Escape("a\nb\tc\x1b", "\n\t"); got != "a\nb\tc\\x1b" {
		t.Errorf("a payload is shown as %q", got)
	}
	if got := adminview.Brief(strings.Repeat("ü\x1b", 50), 10); got != `ü\x1bü\x1bü\x1bü\x1bü…` {
		t.Errorf("cut to %q", got)
	}
	if got := display.SafeJSON([]byte("{\n" + `  "a":"` + "\u202e😀\U000e0001\x7f\u009b" + `"}`)); got != "{\n"+`  "a":"\u202e😀\udb40\udc01\u007f\u009b"}` {
		t.Errorf("JSON is shown as %s", got)
	}
}

func FuzzSafe(f *testing.F) {
	f.Add("\x1b[0m\u202e\xff")
	f.Fuzz(func(t *testing.T, text string) {
		if got := display.Safe(text); strings.ContainsFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("%q is shown as %q", text, got)
		}
	})
}

// Only a person's yes is a yes.
func TestConfirm(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, "YES\n": true, " yes ": true, "n\n": false, "\n": false, "": false, "yesterday\n": false} {
		var out bytes.Buffer
		o := &office{p: &process{Stdin: strings.NewReader(answer), Stderr: &out, Terminal: true}}
		if err := o.p.confirm("retry 3 messages", ""); (err == nil) != want || !strings.Contains(out.String(), "retry 3 messages? [y/N]") {
			t.Errorf("%q: %v, asked %q", answer, err, out.String())
		}
		o.p.Terminal = false
		err := o.p.confirm("retry 3 messages", "")
		if f, ok := errors.AsType[*advice.Failure](err); !ok || f.Code != advice.ExitUsage {
			t.Errorf("with nobody there: %v", err)
		}
	}
}
