package python

import (
	"encoding/json"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

type dict = map[string]any

const both, neither = "django postrider", ""

// whoConnects runs testdata/connect.py with an entry of DATABASES.
func whoConnects(t *testing.T, python, driver string, database dict, env ...string) string {
	t.Helper()
	env = append(env, "SETTINGS="+string(must(json.Marshal(database))))
	out := run(t, t.TempDir(), env, python, must(filepath.Abs("testdata/connect.py")), driver, programs.Path(programs.Postrider))
	return strings.Join(strings.Fields(out), " ")
}

func migrateUp(t *testing.T, url string) {
	t.Helper()
	run(t, t.TempDir(), []string{"POSTRIDER_DB=" + url}, programs.Path(programs.Postrider), "migrate", "up", "--shards", "1")
}

func TestDjangosOptionsForLibpq(t *testing.T) {
	testsize.Slow(t)
	server, files := certs.Postgres(t)
	migrateUp(t, server.URL("postgres"))
	for host, want := range map[string]string{certs.ServerName: both, "localhost": neither} {
		got := whoConnects(t, pyclient.Python(t), "psycopg", dict{
			"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": certs.TLSRole,
			"HOST": host, "PORT": must(url.Parse(server.URL("postgres"))).Port(),
			"OPTIONS": dict{
				"hostaddr": "127.0.0.1", "sslmode": "verify-full", "sslrootcert": files.CA,
				"ssl_min_protocol_version": "TLSv1.3", "gssencmode": "disable", "keepalives": 1,
			},
		})
		if got != want {
			t.Errorf("%s: %q connected, want %q", host, got, want)
		}
	}
}

// The certificates that MySQL generates have no host name.
func TestDjangoWithMySQLsOwnCertificates(t *testing.T) {
	root := mysqltest.Database(t, mysqltest.MySQL8)
	migrateUp(t, mysqltest.URL(root))
	var data string
	must(0, mysqltest.Open(t, root).QueryRowContext(t.Context(), "SELECT @@datadir").Scan(&data))
	ca, otherCA := filepath.Join(data, "ca.pem"), must(certs.Write(t.TempDir())).OtherCA
	host, port, err := net.SplitHostPort(root.Addr)
	must(0, err)
	database := func(options dict) dict {
		return dict{"ENGINE": "django.db.backends.mysql", "NAME": root.DBName, "USER": root.User, "PASSWORD": root.Passwd, "HOST": host, "PORT": port, "OPTIONS": options}
	}
	type attempt struct {
		options dict
		want    string
	}
	check := func(t *testing.T, python, driver string, env []string, attempts ...attempt) {
		for _, a := range attempts {
			if got := whoConnects(t, python, driver, database(a.options), env...); got != a.want {
				t.Errorf("%v: %q connected, want %q", a.options, got, a.want)
			}
		}
	}

	python := pyclient.Python(t)
	t.Run("PyMySQL", func(t *testing.T) {
		check(t, python, "pymysql", nil,
			attempt{dict{"ssl": dict{"ca": ca}}, neither},
			attempt{dict{"ssl": dict{"ca": ca, "check_hostname": false}}, both},
			attempt{dict{"ssl_ca": ca, "ssl_verify_cert": true}, both},
			attempt{dict{"ssl_ca": otherCA, "ssl_verify_cert": true}, neither})
	})
	if !testsize.Wide() { // PyPI has no wheel of mysqlclient for Linux. test_migrate.py checks its URLs
		return
	}
	t.Run("mysqlclient", func(t *testing.T) {
		conda := must(installer.CondaForge(t.Context(), "python=3.11", "mysqlclient=2.2.8"))
		const folders = `import django, os, postrider; print(*(os.path.dirname(m.__path__[0]) for m in (django, postrider)), sep=":", end="")`
		check(t, filepath.Join(conda, "bin", "python"), "mysqlclient", []string{"PYTHONPATH=" + run(t, t.TempDir(), nil, python, "-c", folders)},
			attempt{dict{"ssl": dict{"ca": ca}}, both},
			attempt{dict{"ssl": true}, both},
			attempt{dict{"ssl": dict{"ca": otherCA}, "ssl_mode": "VERIFY_CA"}, neither},
			attempt{dict{"ssl": dict{"ca": ca}, "ssl_mode": "VERIFY_IDENTITY"}, neither})
	})
}
