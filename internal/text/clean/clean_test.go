package clean

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTrim(t *testing.T) {
	for _, s := range []string{" x y ", "x y\n", "x y\r\n", "\ufeffx y", "\u00a0x y\u200b", "\tx y\u2060"} {
		if got := Trim(s); got != "x y" {
			t.Errorf("%q became %q", s, got)
		}
	}
}

func TestFault(t *testing.T) {
	for s, want := range map[string]string{
		"": "", "orders": "", `"`: "", `a "b"`: "", `"a"b`: "", "grün": "",
		`"orders"`: "quotation marks", "'orders'": "quotation marks", "“orders”": "quotation marks", `""`: "quotation marks",
		"a\nb": "line break", "a\tb": "tab", "a\x01b": "control character", "a\u0085b": "control character",
	} {
		if what, mend := Fault(s); !strings.Contains(what, want) || (want == "") != (what == "") || (what == "") != (mend == "") {
			t.Errorf("%q: %q, %q; want %q", s, what, mend, want)
		}
	}
}

func TestLine(t *testing.T) {
	for data, want := range map[string]string{
		"pä55 word": "pä55 word", "pw\n": "pw", "\xef\xbb\xbfpw\r\n": "pw", "p\xe4ss": "p\xe4ss",
		"\xff\xfep\x00\xe4\x00\r\x00\n\x00": "pä", "\xfe\xff\x00p\x00\xe4": "pä",
	} {
		if got, err := Line([]byte(data)); got != want || err != nil {
			t.Errorf("%q became %q, %v", data, got, err)
		}
	}
	for data, want := range map[string]string{
		"": "is empty", "\n": "is empty", "\xff\xfe": "is empty", "a\nb": "more than one line", "p\x00w\x00": "UTF-16", "\xff\xfep": "UTF-16",
	} {
		if got, err := Line([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q became %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestAFileWithoutAnEnd(t *testing.T) {
	if _, err := os.Stat("/dev/zero"); err != nil {
		t.Skip("this system has no /dev/zero")
	}
	if _, err := ReadFile("/dev/zero"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v", err)
	}
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, make([]byte, MaxFile), 0o600); err != nil {
		t.Fatal(err)
	}
	if data, err := ReadFile(name); len(data) != MaxFile || err != nil {
		t.Errorf("%d bytes, %v", len(data), err)
	}
}
