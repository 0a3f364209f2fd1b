package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

const typed = `# Büro
database: sqlite:shop.db
lease: 20s # longer
routes:
  - name: orders
    topics: [orders, "billing.*"]
    to: sqs://orders # queue
    tenant_header: tenant # who pays
  - name: audit
    to: sqs://audit
    topics:
      - "Büro opened"
      - audit # all of it
      - logins
`

// loadSaved reports whether text is accepted. Then it must mean the same as typed. Otherwise the error must name cause.
func loadSaved(t *testing.T, text, cause string) (accepted bool) {
	t.Helper()
	want, err := loadPlain(Input{ReadFile: files(map[string]string{DefaultFile: typed})})
	if err != nil {
		t.Fatal(err)
	}
	got, err := loadPlain(Input{ReadFile: files(map[string]string{DefaultFile: text})})
	if err != nil {
		if cause == "" || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: %v\nwant the cause %q", text, err, cause)
		}
		return false
	}
	if diff := cmp.Diff(want, got, samePrefix, cmp.AllowUnexported(Database{}, Secret{})); diff != "" {
		t.Errorf("%q means something else: %s", text, diff)
	}
	return true
}

func TestTheFileAsPeopleSaveIt(t *testing.T) {
	replace := func(old, with string) string { return strings.ReplaceAll(typed, old, with) }
	in := func(e encoding.Encoding) string {
		text, err := e.NewEncoder().String(replace("\n", "\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for name, tc := range map[string]struct{ text, cause string }{
		"CRLF":                    {replace("\n", "\r\n"), ""},
		"byte order mark":         {in(unicode.UTF8BOM), ""},
		"no last newline":         {strings.TrimSpace(typed), ""},
		"blanks at line ends":     {replace("\n", " \t\n"), ""},
		"UTF-16LE":                {in(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)), ""},
		"UTF-16BE":                {in(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)), ""},
		"UTF-16LE without a mark": {in(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)), "UTF-16"},
		"UTF-16BE without a mark": {in(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)), "UTF-16"},
		"UTF-16, cut off":         {strings.TrimSuffix(in(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)), "\x00\r\x00\n\x00"), "UTF-16"},
		"Windows-1252":            {in(charmap.Windows1252), "UTF-8"},
		"tabs":                    {replace("\n  ", "\n\t"), "not tabs"},
		"curly quotes":            {replace(`"billing.*"`, "“billing.*”"), "quotation marks"},
		"single curly quotes":     {replace(`"billing.*"`, "‘billing.*’"), "quotation marks"},
		"a star without quotes":   {replace(`"billing.*"`, "*.created"), "in quotes if it starts with *"},
		"a space without a width": {replace("billing.", "billing\u200b."), "U+200B"},
	} {
		t.Run(name, func(t *testing.T) {
			if loadSaved(t, tc.text, tc.cause) && tc.cause != "" {
				t.Error("the file was accepted")
			}
		})
	}
}

func TestANoBreakSpaceInPlaceOfEachSpace(t *testing.T) {
	for i, c := range typed {
		if c == ' ' {
			loadSaved(t, typed[:i]+"\u00a0"+typed[i+1:], "no-break space")
		}
	}
}

func TestASecretThatLooksLikeAnAliasIsNotShown(t *testing.T) {
	for _, secret := range []string{"*x'Zq7", "*Zq-"} {
		_, err := loadPlain(Input{ReadFile: files(map[string]string{DefaultFile: "dashboard:\n  token: " + secret + "\n"})})
		if err == nil || strings.Contains(err.Error(), "Zq") || !strings.Contains(err.Error(), "starts with *") {
			t.Errorf("%s: %v", secret, err)
		}
	}
}

func TestTopicsOfOtherScripts(t *testing.T) {
	for _, topic := range []string{"注文\u3000作成", "می\u200cخواهم", "👩\u200d💻", "l’ordre"} {
		c, err := loadPlain(Input{ReadFile: files(map[string]string{DefaultFile: strings.Replace(typed, "[orders,", "["+topic+",", 1)})})
		if err != nil || c.Routes[0].Topics[0] != topic {
			t.Errorf("%q: %v", topic, err)
		}
	}
}
