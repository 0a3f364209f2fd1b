package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
)

// After a failover the first host is the dead one, so it must not stand alone in the output.
func TestADatabaseIsShownWithAllItsHosts(t *testing.T) {
	d, err := config.ParseDatabase("postgres://shop:hunter2@first:5432,second:5433/orders?target_session_attrs=read-write")
	if want := "postgres://shop@first:5432,second:5433/orders"; err != nil || d.String() != want {
		t.Errorf("%s, %v; want %s", d, err, want)
	}
}

func TestNoVerifyMeansRequire(t *testing.T) {
	const base = "postgres://shop@db/orders?"
	for query, want := range map[string]string{
		"sslmode=no-verify": "sslmode=require",
		"schema=public&sslmode=no-verify&connect_timeout=3": "sslmode=require&connect_timeout=3",
		"sslmode=verify-full&application_name=no-verify":    "sslmode=verify-full&application_name=no-verify",
	} {
		if d, err := config.ParseDatabase(base + query); err != nil || d.URL.Reveal() != base+want {
			t.Errorf("%s: got %s, %v; want %s", query, d.URL.Reveal(), err, want)
		}
	}
}

func TestParametersOfOtherLibraries(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	const base = "postgresql://shop@db/orders?"
	for query, want := range map[string]string{
		"uselibpqcompat=true&sslmode=require":       "sslmode=require",
		"ssl=no-verify":                             "sslmode=require",
		"ssl=no-verify&sslmode=verify-full":         "sslmode=verify-full",
		"sslmode=require&ssl=1":                     "sslmode=require&sslmode=verify-full",
		"ssl=false&keepalives=1&work_mem=8MB":       "work_mem=8MB",
		"gssencmode=disable&gssencmode=require":     "gssencmode=require", // the server refuses it
		"connectTimeout=3&targetServerType=primary": "connect_timeout=3&target_session_attrs=primary",
	} {
		if d, err := config.ParseDatabase(base + query); err != nil || d.URL.Reveal() != base+want {
			t.Errorf("%s: got %s, %v; want %s", query, d.URL.Reveal(), err, want)
		}
	}
	t.Setenv("PGSSLMODE", "verify-full")
	if d, err := config.ParseDatabase(base + "ssl=require"); err != nil || strings.Contains(d.URL.Reveal(), "sslmode") {
		t.Errorf("ssl=require has lowered PGSSLMODE: %s, %v", d.URL.Reveal(), err)
	}
}

func TestSchemesOfOtherLibraries(t *testing.T) {
	for scheme, want := range map[string]string{
		"pgsql": config.Postgres, "pdo-pgsql": config.Postgres, "postgis": config.Postgres, "pdo-mysql": config.MySQL, "mysqli": config.MySQL,
	} {
		if d, err := config.ParseDatabase(scheme + "://shop@db/orders?serverVersion=16&charset=utf8"); err != nil || d.Kind != want {
			t.Errorf("%s: got %q, %v; want %s", scheme, d.Kind, err, want)
		}
	}
}

func TestParametersThatCannotBeHonored(t *testing.T) {
	for rest, want := range map[string]string{
		"db/orders?hostaddr=db.example":                     "numeric IP addresses",
		"a,b/orders?hostaddr=127.0.0.1":                     "one address for each host",
		"/orders?host=/run&hostaddr=127.0.0.1":              "socket",
		"db/orders?ssl_min_protocol_version=SSLv3":          "TLSv1.2 or TLSv1.3",
		"db/orders?ssl_max_protocol_version=TLSv1.1":        "raise ssl_max_protocol_version",
		"db/orders?postrider_tls=guess":                     "remove postrider_tls",
		"localhost/orders?hostaddr=192.0.2.1&login=rds-iam": "needs TLS", // the name is local, but the address is not
	} {
		if _, err := config.ParseDatabase("postgres://shop@" + rest); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rest, err, want)
		}
	}
}

func TestNoVerifyInPGSSLMODELowersNoOtherMode(t *testing.T) {
	services := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(services, []byte("[shop]\nsslmode=verify-full\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PGSERVICEFILE", services)
	t.Setenv("PGSSLMODE", "no-verify")
	for query, added := range map[string]string{"": "?sslmode=require", "?sslmode=verify-full": "", "?service=shop": ""} {
		url := "postgres://db/orders" + query
		if d, err := config.ParseDatabase(url); err != nil || d.URL.Reveal() != url+added {
			t.Errorf("%s: got %s, %v", url, d.URL.Reveal(), err)
		}
	}
}
