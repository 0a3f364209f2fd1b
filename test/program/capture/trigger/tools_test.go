package trigger_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// These scripts migrate the table products, and write a row after each migration. Their argument is the
// guide's code, which drops the column price. The last migration brings it back.
const (
	djangoScript = `
import os, sys, django, psycopg
from django.conf import settings
url = psycopg.conninfo.conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": url.pop("dbname"), "OPTIONS": url}})
django.setup()
from django.db import connection, migrations, models
from django.db.migrations.state import ProjectState

state = ProjectState()
def migrate(row, *operations):
    global state
    migration = migrations.Migration("next", "shop")
    migration.operations = operations
    with connection.schema_editor() as editor:
        state = migration.apply(state, editor)
    connection.cursor().execute(f"INSERT INTO products VALUES ({row})")

def capture(columns):
    return migrations.RunSQL("SELECT postrider.capture('products', 'products', '%s')" % columns)

fields = [("id", models.IntegerField(primary_key=True)), ("title", models.TextField())]
migrate("1, 'a'", migrations.CreateModel("product", fields, {"db_table": "products"}), capture("{title}"))
migrate("2, 'b', 5", migrations.AddField("product", "price", models.IntegerField(default=0)), capture("{title,price}"))
migrate("3, 'c', 6", migrations.RenameField("product", "title", "name"))
exec(sys.argv[1])
before = state.clone()
migrate("4, 'd'", *operations)
migration = migrations.Migration("back", "shop")
migration.operations = operations
with connection.schema_editor() as editor:
    migration.unapply(before, editor)
connection.cursor().execute("INSERT INTO products VALUES (5, 'e', 7)")
`
	alembicScript = `
import os, sys, sqlalchemy as sa
from alembic import op
from alembic.migration import MigrationContext
from alembic.operations import Operations

engine = sa.create_engine(sa.make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))
def migrate(row, *steps):
    with engine.begin() as connection, Operations.context(MigrationContext.configure(connection)):
        for step in steps:
            step()
    with engine.begin() as connection:
        connection.execute(sa.text(f"INSERT INTO products VALUES ({row})"))

def capture(columns):
    return lambda: op.execute("SELECT postrider.capture('products', 'products', '%s')" % columns)

migrate("1, 'a'", lambda: op.create_table("products", sa.Column("id", sa.Integer, primary_key=True), sa.Column("title", sa.Text)), capture("{title}"))
migrate("2, 'b', 5", lambda: op.add_column("products", sa.Column("price", sa.Integer)), capture("{title,price}"))
migrate("3, 'c', 6", lambda: op.alter_column("products", "title", new_column_name="name"))
exec(sys.argv[1])
migrate("4, 'd'", upgrade)
migrate("5, 'e', 7", lambda: op.add_column("products", sa.Column("price", sa.Integer)), capture("{name,price}"))
`
)

func TestMigrationToolsFollowTheGuide(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	guide := must(os.ReadFile("../../../../docs/guide/capture-changes.md"))(t)
	for tool, script := range map[string]string{"Django": djangoScript, "Alembic": alembicScript} {
		t.Run(tool, func(t *testing.T) {
			code := regexp.MustCompile("(?s)```python\n([^\n]*# " + tool + "\n.*?)```").FindSubmatch(guide)
			if code == nil {
				t.Fatal("the guide has no code for it")
			}
			f := connect(t, pgtest.Database(t))
			f.install()
			cmd := exec.CommandContext(t.Context(), pyclient.Python(t), "-c", script, string(code[1]))
			cmd.Env = programs.Environment(t, "DATABASE_URL="+f.url)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			f.sends(``, `created 1 {"id":1,"title":"a"}`, `created 2 {"id":2,"title":"b","price":5}`,
				`created 3 {"id":3,"title":"c","price":6}`, `created 4 {"id":4,"name":"d"}`, `created 5 {"id":5,"name":"e","price":7}`)
		})
	}
}

// The statements are those of pgroll's alter_column and drop_column. It commits each one, so rows are written between them.
func TestTheRecipeForPgroll(t *testing.T) {
	t.Parallel()
	guide := must(os.ReadFile("../../../../docs/guide/capture-changes.md"))(t)
	recipe := regexp.MustCompile("(?s)# With pgroll\n.*?```sql\n(.*?)```").FindSubmatch(guide)
	if recipe == nil {
		t.Fatal("the guide has no recipe")
	}
	f := connect(t, pgtest.Database(t))
	f.install()
	f.exec(`CREATE TABLE products (id int PRIMARY KEY, name text, price int); SELECT postrider.capture('products', 'products', '{name,price}')`)
	refused := func(sql string) {
		f.exec(`BEGIN`)
		f.fails(sql, "other objects depend on it")
		f.exec(`ROLLBACK`)
	}
	const dropOld, dropCopy = `ALTER TABLE products DROP price`, `ALTER TABLE products DROP _pgroll_new_price`

	// start
	f.exec(`ALTER TABLE products ADD _pgroll_new_price numeric(8, 2);
		CREATE FUNCTION up() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW._pgroll_new_price := NEW.price; RETURN NEW; END';
		CREATE TRIGGER up BEFORE INSERT OR UPDATE ON products FOR EACH ROW EXECUTE FUNCTION up()`)
	f.sends(`INSERT INTO products VALUES (1, 'a', 1)`, `created 1 {"id":1,"name":"a","price":1}`)
	refused(dropOld)

	// rollback
	f.exec(string(recipe[1]))
	refused(dropCopy)
	f.exec(`SELECT postrider.capture('products', 'products', '{name,price}')`)
	f.exec(`BEGIN; ` + dropCopy + `; ROLLBACK`)

	// complete
	f.exec(string(recipe[1]))
	if fault := must(captured.All(t.Context(), f.conn, "postrider"))(t)[0].Fault; !strings.Contains(fault.Why, "another column now has that name") {
		t.Errorf("the guide says that status reports a swap, but the fault is %+v", fault)
	}
	f.sends(`UPDATE products SET price = 2`, `updated 1 {"id":1,"name":"a","price":2.00}`)
	f.exec(dropOld)
	f.exec(`DROP FUNCTION up CASCADE`)
	f.sends(`UPDATE products SET _pgroll_new_price = 3`, `updated 1 {"id":1,"name":"a","price":3.00}`)
	f.exec(`ALTER TABLE products RENAME _pgroll_new_price TO price`)
	f.sends(`UPDATE products SET price = 4`, `updated 1 {"id":1,"name":"a","price":4.00}`)
	if fault := must(captured.All(t.Context(), f.conn, "postrider"))(t)[0].Fault; fault.Why != "" || fault.RenamedColumns != nil {
		t.Errorf("the fault after complete is %+v", fault)
	}

	// drop_column
	refused(dropOld)
	f.exec(`SELECT postrider.capture('products', 'products', '{name}')`)
	f.exec(dropOld)
	f.sends(`DELETE FROM products`, `deleted 1 {"id":1}`)
}
