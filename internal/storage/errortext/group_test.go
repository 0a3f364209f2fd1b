package errortext

import "testing"

var errorTexts = map[string]string{
	"": "",
	"message 019ad3f2-7c1e-beef-9d7b-2f6a4c1e8b90 is too large": "message # is too large",
	"id deadbeef-7c1e-beef-9d7b-abcdefabcdef.":                  "id #.",
	"dial tcp 10.0.3.17:9092: i/o timeout after 1.5s":           "dial tcp #:#: i/o timeout after #",
	"queue orders.eu-4711.fifo does not exist":                  "queue orders.eu-#.fifo does not exist",
	"RequestID: X7KQ2, key cust_81, at 2026-11-30T16:00:00Z":    "RequestID: #, key cust_#, at #:#:#",
	"größer als 12µs \xff…":                                     "größer als # \xff…",
}

func TestWithoutNumbers(t *testing.T) {
	for text, want := range errorTexts {
		if got := withoutNumbers(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func FuzzWithoutNumbers(f *testing.F) {
	for text := range errorTexts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := withoutNumbers(text); hasDigit(got) || !hasDigit(text) && got != text {
			t.Errorf("%q becomes %q", text, got)
		}
	})
}
