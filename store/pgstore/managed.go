package pgstore

import (
	"context"
	"fmt"
)

// These constants name the managed PostgreSQL services, which have their own ways to change
// settings and grant privileges. Applications do not need them.
const (
	ManagedRDS      = "rds" // also Aurora
	ManagedCloudSQL = "cloudsql"
	ManagedAzure    = "azure"
)

// managedSQL recognizes such a service by a role that it creates.
const managedSQL = `coalesce((SELECT min(m.kind) FROM (VALUES ('rds_superuser', 'rds'), ('cloudsqlsuperuser', 'cloudsql'), ('azure_pg_admin', 'azure')) AS m (role, kind)
			JOIN pg_catalog.pg_roles AS r ON r.rolname::text = m.role), '')`

// ReadManaged returns the managed service that runs the server: ManagedRDS, ManagedCloudSQL,
// ManagedAzure, or "" for any other server. Applications do not need it.
func ReadManaged(ctx context.Context, db Querier) (kind string, err error) {
	if err := db.QueryRow(ctx, "SELECT "+managedSQL).Scan(&kind); err != nil {
		return "", fmt.Errorf("find out which service runs the server: %w", err)
	}
	return kind, nil
}

// SettingAdvice returns instructions for changing a server setting. managed is the result of
// [ReadManaged]. restart is true if the change requires a server restart.
// Applications do not need it.
func SettingAdvice(managed, name, value string, restart bool) string {
	where := ""
	switch managed {
	case ManagedRDS:
		where = "in the parameter group"
		if name == "wal_level" {
			name, value = "rds.logical_replication", "1"
		}
	case ManagedCloudSQL:
		where = "as a flag of the instance"
		if name == "wal_level" {
			name, value = "cloudsql.logical_decoding", "on"
		}
	case ManagedAzure:
		where = "in the server parameters"
	default:
		then := "; SELECT pg_reload_conf()"
		if restart {
			then = ";    -- then restart the server"
		}
		return fmt.Sprintf("ALTER SYSTEM SET %s = '%s'%s", name, value, then)
	}
	advice := fmt.Sprintf("%s: %s = %s", where, name, value)
	if restart {
		advice += "; then restart the instance"
	}
	return advice
}

// ReplicationAdvice returns the SQL that allows a role to replicate. managed is the result of
// [ReadManaged]. Applications do not need it.
func ReplicationAdvice(managed, role string) string {
	if managed == ManagedRDS {
		return "GRANT rds_replication TO " + Identifier(role)
	}
	return "ALTER ROLE " + Identifier(role) + " REPLICATION"
}
