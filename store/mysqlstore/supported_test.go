package mysqlstore

import (
	"strings"
	"testing"
)

// SetMetMySQL chooses the guard of Insert, as if this process had or had not met MySQL.
func SetMetMySQL(met bool) { metMySQL.Store(met) }

func TestUnsupportedServersAreNamed(t *testing.T) {
	type variables = map[string]string
	for _, c := range []struct {
		release, want string
		variables     variables
	}{
		{"8.4.2-log", "", nil},
		{"11.4.3-MariaDB", "", variables{"wsrep_on": "OFF", "wsrep_provider": "none"}},
		{"9.6.0", "", variables{"group_replication_group_name": "a", "group_replication_single_primary_mode": "ON"}},
		{"9.6.0", "several primaries", variables{"group_replication_group_name": "a", "group_replication_single_primary_mode": "OFF"}},
		{"11.4.3-MariaDB", "Galera", variables{"wsrep_on": "ON", "wsrep_provider": "libgalera_smm.so"}},
		{"8.4.2-2.1", "Galera", variables{"wsrep_provider": "libgalera_smm.so"}},
		{"8.0.11-TiDB-v8.5.0", "TiDB", nil},
		{"8.4.6-Vitess", "Vitess", nil},
		{"8.0.28", "", nil},
		{"8.0.27-log", `MySQL "8.0.27`, nil},
		{"10.6.1-MariaDB", `MariaDB "10.6`, nil},
	} {
		if got := unsupportedKind(c.release, c.variables); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s with %v is %q, want %q", c.release, c.variables, got, c.want)
		}
	}
}
