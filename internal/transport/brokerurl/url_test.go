package brokerurl

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var form = Form{Scheme: "amqp", Port: "5672", TLSScheme: "amqps", TLSPort: "5671"}

func file(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestURLs(t *testing.T) {
	secret := file(t, "from file\r\n")
	powershell := file(t, "\xff\xfep\x00w\x00\r\x00\n\x00")
	for _, c := range []struct {
		text, addrs, path, user, password string
	}{
		{"amqp://host", "host:5672", "", "", ""},
		{"amqp://host/", "host:5672", "", "", ""},
		{"amqps://host:1/3/", "host:1", "3", "", ""},
		{"amqps://host/%2F", "host:5671", "/", "", ""},
		{"amqp://u:p%40%2F%3Aw@host/v%2Fw", "host:5672", "v/w", "u", "p@/:w"},
		{"amqp://u:p@ss:w,x@host", "host:5672", "", "u", "p@ss:w,x"},
		{"amqp://:p@host", "host:5672", "", "", "p"},
		{"amqp://u@a,b:2,[::1],[::1]:3/v?password_file=" + secret, "a:5672 b:2 [::1]:5672 [::1]:3", "v", "u", "from file"},
		{"\ufeff AMQP://host/v\r\n", "host:5672", "v", "", ""},
		{"amqp://u:p @a:1, b / v ", "a:1 b:5672", "v", "u", "p "},
		{"amqp://u:p%20%0A@host/v%20", "host:5672", "v ", "u", "p \n"},
		{"amqp://u@h?password_file= " + powershell + "\n", "h:5672", "", "u", "pw"},
		{"amqp://a:1,amqp://b/v", "a:1 b:5672", "v", "", ""},
		{"amqp://u:p@a:1,amqp://u:p@b:2,amqp://c", "a:1 b:2 c:5672", "", "u", "p"},
	} {
		u, err := form.Parse(c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		get, err := u.Password()
		password := ""
		if err == nil && get != nil {
			password, err = get()
		}
		if got := strings.Join(u.Addrs, " "); got != c.addrs || u.Path != c.path || u.User != c.user || password != c.password || err != nil || u.TLS != strings.HasPrefix(c.text, "amqps") {
			t.Errorf("%s: %s, path %q, user %q, password %q, TLS %t, %v", c.text, got, u.Path, u.User, password, u.TLS, err)
		}
	}
}

// Each mistake is named, and no error has the password.
func TestURLsThatAreWrong(t *testing.T) {
	empty := file(t, "\n")
	for text, want := range map[string]string{
		"":                               "amqp:// or amqps://",
		"amqp:h":                         "amqp:// or amqps://",
		"u:hunter2@h":                    "amqp:// or amqps://",
		"kafka://u:hunter2@h":            "amqp:// or amqps://",
		"amqp://u:hunter2@":              "no host",
		"amqp://u:hunter2":               `"u" has a port that is not between`, // the host was forgotten
		"amqp://u:hunter2@h:0":           `"h" has a port`,
		"amqp://u:hunter2@h:99999":       `"h" has a port`,
		"amqp://u:hunter2@h,":            "host:port",
		"amqp://u:hunter2@:5672":         "host:port",
		"amqp://u:hunter2@::1":           "[brackets]",
		"amqp://u:hunter2@lo cal":        "host:port",
		"amqp://u:hunter2@h/a/b":         "%2F",
		"amqp://u:hunter2@h?a=x&exhange": `"exhange" is not known: there are a, b, password_file, ca_file`,
		"amqp://u:hunter2@h?a=x&a=y":     `"a" 2 times`,
		"amqp://u:hunter2@h?a=%zz":       "parameters",
		"amqp://u:hunter2@h?a=1;b=2":     "parameters",
		`"amqp://u:hunter2@h"`:           "quotation marks: remove them",
		`amqp://u:hunter2@h/"v"`:         "path is in quotation marks",
		`amqp://u:hunter2@h?a="v"`:       `parameter "a" is in quotation marks`,
		"amqp://u:hunter2@h/a%0A":        "path has a line break",
		"amqp://u:hunter2@h?a=x%0Ay":     `parameter "a" has a line break`,
		"amqp://u:hunter2\n@h":           "line break in its user or password",
		"amqp://u:x@a,amqp://hunter2@b":  "different users or passwords",
		"amqp://u:hunter2%zz@h":          "cannot be read",
		"amqp://u:hunter2%@h":            "cannot be read",
		"amqp://h/%zz":                   "cannot be read",
		"amqp://u:/hunter2@h":            "cannot be read",
		"amqp://u:1/hunter2@h":           "cannot be read",
		"amqp://u:1?hunter2@h&a=x":       "cannot be read",
		"amqp://u:x@y/hunter2@h":         "cannot be read",
		"amqp://u:#hunter2@h":            "cannot be read",
		"amqp://u:1/hunter2#@h":          "cannot be read",

		"amqp://u:hunter2@h?password_file=/none": "both a password and",
		"amqp://u@h?password_file=/none":         "password_file cannot be read: open /none",
		"amqp://u@h?password_file=" + empty:      "is empty",
		"amqp://u@h":                             "a user and no password",
		"amqp://hunter2@h":                       "a user and no password",
		"amqp://h?ca_file=ca.pem":                "ca_file=ca.pem needs amqps://",
		"amqp://h?server_name=x&key_file=y":      "server_name=x needs amqps://",
		"amqps://h?ca_file=":                     `"ca_file" has no value`,
		"amqp://h?password_file= ":               `"password_file" has no value`,
		"amqps://h?ca_file=/none":                "ca_file: open /none",
		"amqps://h?ca_file=" + empty:             "no certificate",
		"amqps://h?cert_file=/none":              "key_file=",
		"amqps://h?cert_file=/none&key_file=/n":  "cert_file and key_file: open /none",
		"amqp://h?a=soon":                        "a=soon is not a time such as 5s",
		"amqp://h?a=-5s":                         "a=-5s is not a time",
		"amqp://h?b=0":                           "b=0 is not a number",
	} {
		u, err := form.Parse(text, "a", "b")
		if err == nil {
			_, err = u.Password()
		}
		if err == nil {
			_, err = u.TLSConfig()
		}
		var wait time.Duration
		if err == nil {
			err = Read(u, "a", "a time such as 5s", Duration, &wait)
		}
		var n int
		if err == nil {
			err = Read(u, "b", "a number", Count, &n)
		}
		if err == nil {
			t.Errorf("%s: accepted", text)
			continue
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q is not in: %v", text, want, err)
		}
		if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: the password is in: %v", text, err)
		}
	}
}

// A file with a password is read each time.
func TestPasswordChanges(t *testing.T) {
	name := file(t, "old")
	u, err := form.Parse("amqp://u@h?password_file=" + name)
	if err != nil {
		t.Fatal(err)
	}
	get, err := u.Password()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte("new\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := get(); text != "new" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if err := os.Remove(name); err != nil {
		t.Fatal(err)
	}
	if _, err := get(); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestFill(t *testing.T) {
	u, err := form.Parse("amqp://h?queue=mail", "queue")
	if err != nil {
		t.Fatal(err)
	}
	for have, want := range map[string]string{"": "", "mail": "", "bills": `queue=mail is not the "bills" of the configuration`} {
		setting := have
		err := u.Fill("queue", &setting)
		if want == "" && (err != nil || setting != "mail") || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %q, %v", have, setting, err)
		}
	}
	setting := "mail"
	if err := u.Fill("group", &setting); err != nil || setting != "mail" {
		t.Errorf("%q, %v", setting, err)
	}
}

// A parameter has the same value however it was saved, or the error names the cause.
func TestParametersFromOutside(t *testing.T) {
	for written, cause := range map[string]string{
		"a{b}": "", " a{b}\t": "", "a{b}\n": "", "a{b}\r\n": "", "\ufeffa{b}": "", "a{b}\u00a0": "", "%61%7Bb%7d": "",
		`"a{b}"`: "quotation marks", "'a{b}'": "quotation marks", "a\n{b}": "line", "a{b}%0A": "line", "a{b}%": "%26",
	} {
		for _, query := range []string{"p=" + written + "&q=1", "q=1&p=" + written} {
			u, err := form.Parse("AMQP://u:hun{ter}2@host/v?"+query, "p", "q")
			switch {
			case cause == "" && (err != nil || u.Value("p") != "a{b}"):
				t.Errorf("%q is not read as the clean value: %v", query, err)
			case cause != "" && (err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "ter}")):
				t.Errorf("%q: want an error with %q and without the password: %v", query, cause, err)
			}
		}
	}
}
