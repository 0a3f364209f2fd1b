package node

import (
	"encoding/json"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/clients/internal/upgrade"
)

func TestMigrateCompletesAnUpgrade(t *testing.T) {
	dir := installedProject(t)
	ways := map[string]upgrade.Transactions{"pg": upgrade.OwnTransactions, "a Knex migration": upgrade.CallersTransaction}
	if testsize.Wide() {
		shell(t, dir, `../node_modules/.bin/prisma generate`)
		ways["a TypeORM migration"] = upgrade.CallersTransaction
		for _, driver := range postgresDrivers {
			ways[driver] = upgrade.OwnTransactions
		}
	}
	upgrade.Check(t, ways, func(urls map[string]string) {
		text, err := json.Marshal(urls)
		if err != nil {
			t.Fatal(err)
		}
		shell(t, dir, `exec node upgrade.js`, "URLS="+string(text))
	})
}
