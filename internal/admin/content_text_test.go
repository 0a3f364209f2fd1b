package admin

import "testing"

func TestTextIsFoundBehindJSONEscapes(t *testing.T) {
	payload := []byte(`["R\u0026D", "a\/b", "Ren\u00c9", "\ud83d\ude00", "ΟΔΟΣ", "x\\u0041", "\u12`)
	for text, want := range map[string]bool{"r&d": true, `R\u0026D`: true, "a/b": true, "rené": true, "😀": true, "οδος": true, `x\A`: false, "R+D": false} {
		if _, at := findText(payload, text); at >= 0 != want {
			t.Errorf("%q is at %d", text, at)
		}
	}
	if got := preview([]byte(`"R\u0026D"`), "r&d"); got != `"R&D"` {
		t.Errorf("the preview is %s", got)
	}
}
