package node

import (
	"encoding/json"
	"fmt"
	"net/url"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/npm"
)

func TestTheWorkerVerifiesTheServer(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	run := func(t *testing.T, server string, files certs.Files, script string, env ...string) {
		paths, err := json.Marshal(files)
		if err != nil {
			t.Fatal(err)
		}
		u, err := url.Parse(server)
		if err != nil {
			t.Fatal(err)
		}
		as := func(user string) string { return u.Scheme + "://" + user + "@" + u.Host + u.Path }
		shell(t, installedProject(t), script, append(env, "DATABASE_URL="+as(certs.TLSRole), "CERTIFICATE_URL="+as(certs.ClientName),
			"FILES="+string(paths), "FULL="+fmt.Sprint(testsize.Wide()), binaryOnPath())...)
	}
	const inNode = `case $DATABASE_URL in postgres*) ../node_modules/.bin/prisma generate; esac; exec node --test-reporter=spec tls.test.js`
	t.Run("PostgreSQL", func(t *testing.T) {
		server, files := certs.Postgres(t)
		run(t, server.URL("postgres"), files, inNode)
	})
	t.Run("Bun", func(t *testing.T) {
		testsize.Matrix(t)
		server, files := certs.Postgres(t)
		run(t, server.URL("postgres"), files, `postrider migrate up --database "$DATABASE_URL"; for bun in "$MODULES"/@oven/*/bin/bun; do exec "$bun" bun-tls.js; done`,
			"MODULES="+npm.Modules(t, "testdata/bun"), "DO_NOT_TRACK=1")
	})
	t.Run("MariaDB", func(t *testing.T) {
		files, err := certs.Write(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		root := mysqltest.Server(t, mysqltest.MariaDB, "--innodb-flush-log-at-trx-commit=0",
			"--ssl-ca="+files.CA, "--ssl-cert="+files.ServerCert, "--ssl-key="+files.ServerKey).Database(t)
		db := mysqltest.Open(t, root)
		for user, needs := range map[string]string{certs.TLSRole: "SSL", certs.ClientName: "X509"} {
			if _, err := db.ExecContext(t.Context(), "GRANT ALL ON *.* TO '"+user+"' IDENTIFIED BY '' REQUIRE "+needs); err != nil {
				t.Fatal(err)
			}
		}
		run(t, mysqltest.URL(root), files, inNode)
	})
}
