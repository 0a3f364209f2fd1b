package node

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/mysqlclients"
	"github.com/postrider/postrider/test/internal/npm"
)

// The tests of clients/node/test/mysql.test.js pass. They use the guide's file mysql.mjs.
func TestThePackageOnMySQL(t *testing.T) {
	dir := emptyProject(t)
	shell(t, dir, `npm install "$PACKED"; cp "$TESTS"/*.js .; sed -n '\|^// mysql.mjs|,/^}/p' "$GUIDE" > mysql.mjs
		sed s/postgresql/mysql/ "$TESTS"/schema.prisma > schema.prisma; ../node_modules/.bin/prisma generate`,
		"PACKED="+npm.Packed(t), "TESTS="+absolute(t, client+"/test"), "GUIDE="+absolute(t, "../../../docs/guide/node.md"))
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		drivers := []string{"mysql2", "mysql2-callbacks", "prisma"}
		if f == mysqltest.MariaDB {
			drivers = append(drivers, "prisma-prepared")
		}
		mysqlclients.Check(t, f, drivers, func(env string) {
			shell(t, dir, `exec node --test-reporter=spec mysql.test.js`, env, "VECTORS="+absolute(t, "../../../clients/vectors.json"))
		})
	})
}
