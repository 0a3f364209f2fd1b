package webhookbroker

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/transport/brokerurl"
)

func TestWrongURLs(t *testing.T) {
	for url, want := range map[string]string{
		"ftp://h/x":                                                       "does not begin with http:// or https://",
		`"https://h/x"`:                                                   "quotation marks",
		"https:///x#signed=false":                                         "names no host",
		"https://a,b/x#signed=false":                                      "several hosts",
		"https://h/x":                                                     "openssl rand",
		"https://h/x?secret_file=k":                                       "write # instead of ?",
		"https://h/x?a=1&ca_file=k#signed=false":                          "write # instead of ?",
		"https://h/x?headers_file=k#signed=false":                         "write # instead of ?",
		"https://h/x?proxy_login_file=k#signed=false":                     "write # instead of ?",
		"https://h/x#signed=false&proxy=":                                 `"proxy" has no value`,
		"https://h/x#secret=SECRET":                                       `"secret" is not known`,
		"https://h/x#secret_file=/no/such/file":                           "cannot be read",
		"https://h/x#secret_file=whsec_SECRET":                            "the name of a file",
		"https://h/x#whsec_SECRET":                                        "has a key in it",
		"https://h/x?key=whsk_SECRET#signed=false":                        "has a key in it",
		"https://h/x#signed=false#allow=::1":                              "write &",
		"https://h/x#secret_file=k&signed=false":                          "remove one of the two",
		"https://h/x#signed=false&allow=private":                          "such as 127.0.0.1,10.0.0.0/8",
		"https://h/x#signed=false&timeout=15":                             "such as 15s",
		"https://h/x#signed=false&max_calls=0":                            "above 0",
		"http://h/x#signed=false&ca_file=k":                               "needs https://",
		"http://h/x#signed=false&renegotiate=true":                        "needs https://",
		"https://h/x#signed=false&renegotiate=true&ca_file=/no/such/file": "ca_file",
		"https://h/x#signed=false&proxy=p:3128":                           "not http://HOST:PORT",
		"https://h/x#signed=false&proxy=http://u:SECRET%40p:3128":         "proxy_login_file=",
		"https://h/x#signed=false&proxy=http://u:SECRET@p:3128":           "cannot be read",
		"https://h/x#signed=false&proxy_login_file=k":                     "needs proxy=",
		"https://h/x#secret_file=k&endpoint_id=a.b":                       "period",
		"https://{key}.h/x#signed=false":                                  "are allowed only there",
		"https://h/x?k={key}#signed=false":                                "are allowed only there",
		"https://h/{id}#signed=false":                                     "{id} is not known",
		"https://h/{key#signed=false":                                     "single brace",
		"https://h/a b#signed=false":                                      "%20",
		"https://h/a\nb#signed=false":                                     "line break",
		"https://h/100%#signed=false":                                     "%25",
		"https://h/a/../SECRET0123456789abcdefg":                          "another path",
		"https://u:SECRET/x@h/x#signed=false":                             "%2F",
		"https://u:12#SECRET@h/x#signed=false":                            "%23",
		"https://SECRET@h/x#signed=false":                                 "a user and no password",
		"https://u:SECRET%0A@h/x?t=SECRET#signed=true":                    "a signing key is required",
	} {
		_, _, err := OpenPublisher(url)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error()+brokerurl.ShownWebhook(url), "SECRET") {
			t.Errorf("%q: %v, want %q; it is shown as %s", url, err, want, brokerurl.ShownWebhook(url))
		}
	}
}

func TestTLSNeedsHTTPS(t *testing.T) {
	_, err := NewPublisher(PublisherConfig{URL: "http://h/x", Unsigned: true, TLS: &tls.Config{}})
	if err == nil || !strings.Contains(err.Error(), "needs https://") {
		t.Error(err)
	}
	if _, err := NewPublisher(PublisherConfig{URL: "https://h/x", Unsigned: true, TLS: &tls.Config{}}); err != nil {
		t.Error(err)
	}
}

// A file with keys works however it was saved, or the error names the line.
func TestFilesWithKeys(t *testing.T) {
	const key = "whsec_U0VDUkVULVNFQ1JFVC1TRUNSRVQtU0VDUkVULQ=="
	utf16 := "\xff\xfe" + strings.Join(strings.Split(key+"\r\n", ""), "\x00") + "\x00"
	signatures := map[string]bool{}
	for text, want := range map[string]string{
		key: "", "\ufeff " + key + " \r\n\r\n": "", "# since May\r" + key: "", utf16: "", key[6:]: "", strings.TrimRight(key, "="): "",
		"\n": "a signing key is required", `"` + key + `"`: "line 1 is in quotation marks", key + "\nwhsec_SECRET!": "line 2 is not a key",
		"whsec_U0VDUkVU": "only 6 bytes", "whsk_" + key[6:]: "not an Ed25519 key", "whpk_" + key[6:]: "cannot sign",
		strings.Repeat(key+"\n", 11): "at most 10",
	} {
		file := filepath.Join(t.TempDir(), "keys")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p, _, err := OpenPublisher(" HTTPS://h/x # secret_file = " + file + "\r\n")
		if said := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(said, want) || strings.Contains(said, "SECRET") || strings.Contains(said, "U0VD") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
		if err == nil {
			keys, _ := p.keys.Keys()
			h := map[string][]string{}
			signatures[fmt.Sprint(keys.Sign(h, "id", time.Unix(1, 0), nil), h)] = true
		}
	}
	if len(signatures) != 1 {
		t.Errorf("the files sign differently: %v", signatures)
	}
}

func FuzzURL(f *testing.F) {
	f.Add("https://u:p@[::1]:8443/a/{key}?b=c#signed=false&allow=::1,10.0.0.0/8&timeout=1s")
	f.Fuzz(func(t *testing.T, url string) {
		brokerurl.ShownWebhook(url)
		if strings.Contains(url, "_file") { // the fuzzer shall not choose files
			return
		}
		if p, _, err := OpenPublisher(url); err == nil && strings.ContainsAny(p.url.Origin+p.url.Path+p.url.Query, "#\r\n") {
			t.Errorf("%q is sent as %+v", url, p.url)
		}
	})
}

// Paths with the key in them are many, so only those with a state are kept.
func TestEndpointsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := endpoints{maxCalls: 1, known: map[string]*endpoint{}}
		leave, _ := all.enter(t.Context(), "/a")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := all.enter(ctx, "/a"); err == nil {
			t.Error("a second request may run")
		}
		leave()
		all.throttle("/b", time.Hour, errGone)
		all.throttle("/b", time.Second, errGone) // does not shorten it
		all.stop("/c")
		time.Sleep(59 * time.Minute)
		if _, err := all.enter(t.Context(), "/b"); err == nil {
			t.Error("a request may run before the time is over")
		}
		all.reopen("/c")
		time.Sleep(2 * time.Minute)
		all.mu.Lock()
		defer all.mu.Unlock()
		if len(all.known) > 0 {
			t.Errorf("still known: %v", all.known)
		}
	})
}
