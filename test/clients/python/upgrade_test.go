package python

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/clients/internal/upgrade"
	"github.com/postrider/postrider/test/internal/pyclient"
)

func TestMigrateCompletesAnUpgrade(t *testing.T) {
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	ways := map[string]upgrade.Transactions{"Psycopg in a transaction": upgrade.CallersTransaction, "PsycopgAutocommit in a pipeline": upgrade.OwnTransactions}
	for _, driver := range []string{"Psycopg", "AsyncPsycopg", "Psycopg2", "Asyncpg", "Session", "AsyncSQLAlchemy"} {
		ways[driver] = upgrade.OwnTransactions
	}
	upgrade.Check(t, ways, func(urls map[string]string) {
		urls["writer"] = urls["Psycopg"] // drivers.py configures Django with it
		run(t, dir, []string{"URLS=" + string(must(json.Marshal(urls))), keepBytecode}, python, "upgrade.py")
	})
}

func TestAlembicCompletesAnUpgrade(t *testing.T) {
	recipe := section(t, "Alembic")
	revision, block := step.FindStringSubmatch(recipe)[3], advised(t, "`(with op.*?:)`", recipe)
	for how, text := range map[upgrade.Transactions]string{
		upgrade.CallersTransaction: revision,
		upgrade.OwnTransactions:    strings.Replace(revision, "postrider.migrate(", block+" postrider.migrate(", 1),
	} {
		db := upgrade.Database(t)
		p := newProject(t, db).withAlembicRecipe(t, text)
		run(t, p.dir, p.env, pyclient.Python(t), "-c", alembicUpgrade, "postgresql+psycopg")
		upgrade.WantComplete(t, db, how)
	}
}

// The migrations up to 0006 count as applied, as in a project of 0.7.0.
func TestDjangoCompletesAnUpgrade(t *testing.T) {
	db := upgrade.Database(t)
	manageProject(t, db).says(t, `python manage.py shell -c '
from django.core.management import call_command
call_command("migrate", "postrider", "0006", fake=True)
call_command("sqlmigrate", "postrider", "0007")
call_command("migrate", "postrider")'`, "CANNOT BE WRITTEN AS SQL", "Applying postrider.0007_records... OK")
	upgrade.WantComplete(t, db, upgrade.OwnTransactions)
}
