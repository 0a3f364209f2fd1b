package certs

import (
	"net/url"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

const exitCannotConnect = 3

var codeSpan = regexp.MustCompile("`([^`]+)`")

// Servers are URLs without parameters.
type Servers struct {
	TLS   string // at 127.0.0.1, with the certificate of Files; it also takes connections without TLS
	Plain string // has no TLS; empty: there is no such server
}

// CheckTable runs the program with each of the database's URL forms in the manual's table. It tries a server
// with the right certificate, with a wrong name, with an unknown signer, and without TLS.
func CheckTable(t *testing.T, database string, servers Servers, files Files) {
	if runtime.GOOS != "linux" {
		t.Skip("only on Linux does SSL_CERT_FILE replace the system's CAs")
	}
	page, err := os.ReadFile("../../../docs/reference/tls.md") // from a folder of test/program
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\| `+database+` \| (.*) \| (yes|no) \| (nothing|CA|CA and host name) \|$`).FindAllStringSubmatch(string(page), -1)
	if len(rows) == 0 || len(rows) != strings.Count(string(page), "\n| "+database+" |") {
		t.Fatalf("cannot read the rows for %s", database)
	}
	for _, row := range rows {
		needsTLS, verifies := row[2] == "yes", row[3]
		for _, span := range codeSpan.FindAllStringSubmatch(strings.Replace(row[1], "no parameter", "`…`", 1), -1) {
			form := span[1]
			expect := func(want bool, situation, server, trusted string) {
				if got, said := connects(t, form, server, trusted, files); got != want {
					t.Errorf("%s with %s: connects is %t, want %t\n%s", form, situation, got, want, said)
				} else if !got && server != servers.Plain && !strings.Contains(said, "To accept any certificate") {
					t.Errorf("%s with %s: the error does not name the fix\n%s", form, situation, said)
				}
			}
			expect(true, "the right certificate", servers.TLS, files.CA)
			expect(verifies != "CA and host name", "a wrong name", strings.Replace(servers.TLS, "127.0.0.1", "localhost", 1), files.CA)
			expect(verifies == "nothing", "an unknown signer", servers.TLS, files.OtherCA)
			if servers.Plain != "" {
				expect(!needsTLS, "no TLS", servers.Plain, files.CA)
			}
		}
	}
}

// connects reports whether a command reaches the server. The form is a query, perhaps after a scheme and "…". The
// trusted CA is the form's FILE, which must replace the system's CAs, or else the system's.
func connects(t *testing.T, form, server, trusted string, files Files) (ok bool, said string) {
	u, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	scheme, query, hasScheme := strings.Cut(form, "…")
	if !hasScheme {
		scheme, query = "", form
	}
	if scheme != "" {
		u.Scheme = strings.TrimSuffix(scheme, ":")
	}
	u.RawQuery = strings.ReplaceAll(query, "FILE", trusted)
	if strings.Contains(query, "FILE") {
		trusted = files.CA
	}
	code, _, said := programs.Run(t, []string{"SSL_CERT_FILE=" + trusted, "POSTRIDER_DB=" + u.String()}, programs.Postrider, "migrate", "status")
	if code != exitCannotConnect && said != "" && !strings.Contains(said, "migrate up") {
		t.Errorf("%s: exit code %d\n%s", form, code, said)
	}
	return code != exitCannotConnect, said
}
