package cli_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/certs"
)

func TestTLSWithPostgreSQL(t *testing.T) {
	t.Parallel()
	server, files := certs.Postgres(t, "ssl_max_protocol_version=TLSv1.2")
	address, err := url.Parse(server.URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	at := func(user, host string) string {
		return "postgresql://" + user + "@" + host + ":" + address.Port() + "/postgres?"
	}
	base, ca := at(certs.TLSRole, "127.0.0.1"), "&sslrootcert="+files.CA
	world{}.run(t, "migrate", "up", "--shards", "1", "--db", base+"sslmode=require").wantExit(0)

	const untrusted = "add sslrootcert=FILE"
	for name, c := range map[string]struct {
		db   string
		code int
		says string
	}{
		"no-verify encrypts":            {base + "sslmode=disable&ssl=no-verify", 0, ""},
		"ssl=false lowers nothing":      {base + "sslmode=verify-full&ssl=false", 3, untrusted},
		"sslaccept=strict verifies":     {base + "sslaccept=strict", 3, untrusted},
		"hostaddr keeps the name":       {at(certs.TLSRole, certs.ServerName) + "hostaddr=127.0.0.1&sslmode=verify-full" + ca, 0, ""},
		"hostaddr verifies the name":    {at(certs.TLSRole, "localhost") + "hostaddr=127.0.0.1&sslmode=verify-full" + ca, 3, untrusted},
		"hostaddr without a host":       {at(certs.TLSRole, "") + "hostaddr=127.0.0.1&sslmode=verify-full" + ca, 0, ""},
		"a version that the server has": {base + "sslmode=require&ssl_min_protocol_version=TLSv1.2", 0, ""},
		"a version that it lacks":       {base + "sslmode=require&ssl_min_protocol_version=TLSv1.3", 3, "protocol version not supported"},
		"a client certificate": {
			at(certs.ClientName, "127.0.0.1") + "sslmode=verify-full&sslcert=" + files.ClientCert + "&sslkey=" + files.ClientKey + ca, 0, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := world{}.run(t, "status", "--db", c.db)
			p.wantExit(c.code)
			said := p.stderr.String()
			if !strings.Contains(said, c.says) || (c.says == "" && said != "") {
				t.Errorf("it says %q, want %q", said, c.says)
			}
		})
	}

	t.Run("the manual's table", func(t *testing.T) {
		certs.CheckTable(t, "PostgreSQL", certs.Servers{TLS: server.URL("postgres"), Plain: pgtest.Database(t)}, files)
	})

	t.Run("doctor", func(t *testing.T) {
		for query, want := range map[string]string{
			"ssl=true" + ca:            "ok tls the database connection verifies the server's certificate and host name",
			"sslmode=require":          "warning tls the database connection is encrypted, but accepts any certificate",
			"sslmode=verify-full" + ca: "ok tls the database connection verifies the server's certificate and host name",
		} {
			p := world{}.run(t, "doctor", "--source", "poll", "--db", base+query)
			p.wantExit(0)
			report := strings.Join(strings.Fields(p.stdout.String()), " ")
			advises := strings.Contains(report, "sslmode=verify-full, and add")
			if !strings.Contains(report, want) || advises != strings.HasPrefix(want, "warning") {
				t.Errorf("%s: want %q in\n%s", query, want, p.stdout.String())
			}
		}
	})
}
