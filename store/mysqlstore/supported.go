package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage/sqltx"
)

// ErrUnsupported means that Postrider cannot provide its guarantees on this kind or version of
// server.
var ErrUnsupported = errors.New("this server is not supported")

const supportedServers = "MySQL 8.0.28, MariaDB 10.11 or a later version, with one server that writes"

var oldestMySQL, oldestMariaDB = []int{8, 0, 28}, []int{10, 11, 0}

// serverKindSQL uses SHOW, because a SELECT fails if the server lacks one of the variables.
const serverKindSQL = `SHOW GLOBAL VARIABLES WHERE Variable_name IN
	('version_comment', 'wsrep_on', 'wsrep_provider', 'group_replication_group_name', 'group_replication_single_primary_mode')`

// checkServer returns an error that wraps ErrUnsupported if the server is not supported.
func checkServer(ctx context.Context, q sqltx.Querier) error {
	var release string
	if err := sqltx.Value(ctx, q, "SELECT @@version", &release); err != nil {
		return err
	}
	variables := map[string]string{}
	err := sqltx.EachRow(ctx, q, serverKindSQL, nil, func(scan func(...any) error) error {
		var name, value sql.NullString
		err := scan(&name, &value)
		variables[name.String] = value.String
		return err
	})
	if err != nil {
		return err
	}
	if kind := unsupportedKind(release, variables); kind != "" {
		return fmt.Errorf("%w: it is %s; use %s", ErrUnsupported, kind, supportedServers)
	}
	return nil
}

// unsupportedKind names a server that is not supported. It returns "" for the others. With several
// writers, a row's lock holds on only one of them, and AUTO_INCREMENT does not show the order.
func unsupportedKind(release string, variables map[string]string) string {
	for _, name := range []string{"TiDB", "Vitess", "PlanetScale"} {
		if strings.Contains(strings.ToLower(release+variables["version_comment"]), strings.ToLower(name)) {
			return name
		}
	}
	if provider := variables["wsrep_provider"]; provider != "" && provider != "none" && variables["wsrep_on"] != "OFF" {
		return "a node of a Galera cluster"
	}
	if variables["group_replication_group_name"] != "" && variables["group_replication_single_primary_mode"] == "OFF" {
		return "a member of a group replication with several primaries"
	}
	name, oldest := "MySQL", oldestMySQL
	if strings.Contains(release, "MariaDB") {
		name, oldest = "MariaDB", oldestMariaDB
	}
	var major, minor, patch int
	if _, err := fmt.Sscanf(release, "%d.%d.%d", &major, &minor, &patch); err != nil || slices.Compare([]int{major, minor, patch}, oldest) < 0 {
		return fmt.Sprintf("%s %q", name, release)
	}
	return ""
}
