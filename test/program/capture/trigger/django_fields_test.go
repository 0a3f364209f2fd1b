package trigger_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// alterFieldScript follows the definitions of djangoScript. Each change fails alone, and works with the guide's recipe.
const alterFieldScript = `
fields = [("id", models.IntegerField(primary_key=True)), ("name", models.CharField(max_length=1))]
migrate("1, 'a'", migrations.CreateModel("product", fields, {"db_table": "products"}), capture("{name}"))
for row, field in (("2, 'bb'", models.CharField(max_length=2)), ("3, 'cc'", models.CharField(max_length=2, db_comment="public"))):
    change, before = migrations.AlterField("product", "name", field), state.clone()
    try:
        migrate(row, change)
        sys.exit(f"the change before row {row} needs no recipe")
    except django.db.NotSupportedError:
        state = before
    migrate(row, migrations.RunSQL("SELECT postrider.uncapture('products')"), change, capture("{name}"))
`

func TestDjangoAltersACapturedFieldWithTheRecipe(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	f := connect(t, pgtest.Database(t))
	f.install()
	definitions, _, _ := strings.Cut(djangoScript, "\nfields = ")
	cmd := exec.CommandContext(t.Context(), pyclient.Python(t), "-c", definitions+alterFieldScript)
	cmd.Env = programs.Environment(t, "DATABASE_URL="+f.url)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f.sends(``, `created 1 {"id":1,"name":"a"}`, `created 2 {"id":2,"name":"bb"}`, `created 3 {"id":3,"name":"cc"}`)
}
