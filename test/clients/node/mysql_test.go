package node

import (
	"fmt"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/mysqlclients"
)

// The tests of clients/node/test/mysql.test.js and batches.test.js pass.
func TestThePackageOnMySQL(t *testing.T) {
	dir := installedProject(t)
	shell(t, dir, `sed s/postgresql/mysql/ schema.prisma > mysql.prisma; ../node_modules/.bin/prisma generate --schema mysql.prisma`)
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		drivers := []string{"mysql2", "mysql2-callbacks", "mikro-orm", "prisma"}
		if f == mysqltest.MariaDB {
			drivers = append(drivers, "prisma-prepared")
		}
		mysqlclients.Check(t, f, drivers, func(env string) {
			shell(t, dir, `exec node --test-reporter=spec mysql.test.js`, env, "VECTORS="+absolute(t, "../../../clients/vectors.json"))
		})
		shell(t, dir, `exec node --test-reporter=spec batches.test.js`, "BATCHES_URL="+mysqltest.URL(mysqltest.Database(t, f)),
			"MARIADB="+fmt.Sprint(f == mysqltest.MariaDB), "FULL="+fmt.Sprint(testsize.Wide()), binaryOnPath())
	})
}
