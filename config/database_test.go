package config_test

import (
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
