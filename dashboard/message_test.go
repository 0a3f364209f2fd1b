package dashboard

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
)

func TestPayloadForms(t *testing.T) {
	for _, c := range []struct{ payload, asked, form, end string }{
		{`[9007199254740993,1.10]`, "", "JSON", "[\n  9007199254740993,\n  1.10\n]"},
		{`{}`, "hex", "hex", "|{}|\n"},
		{"no JSON", "JSON", "text", "no JSON"},
		{"\x00\xff", "", "hex", "|..|\n"},
		{"\x00\xff", "text", "text", `\x00\xff`},
		{"", "", "text", ""},
		{strings.Repeat("€", shownPayload), "", "text", "€"},
		{strings.Repeat("[", 9000) + strings.Repeat("]", 9000), "", "text", "]]"},
	} {
		p := message{Message: adminview.MessageOf(&admin.Detail{Message: outbox.Message{Payload: []byte(c.payload)}})}.Show(c.asked)
		if p.Form != c.form || !strings.HasSuffix(p.Text, c.end) || len(p.Text) > shownPayload || p.Cut != (len(c.payload) > shownPayload) {
			t.Errorf("%.30q as %q: %s %.100q", c.payload, c.asked, p.Form, p.Text)
		}
	}
}
