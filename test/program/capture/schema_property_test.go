package capture_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Migrations change a captured table between writes. After each, the consumer's copy equals the table, or
// status reports an error. Once its advice is followed, writes succeed and the copy equals the table.
func TestSchemaChangesLeaveAnExactCopyOrAreReported(t *testing.T) {
	t.Parallel()
	seed := testsize.Seed(t)
	for round := range testsize.Pick(2, 30) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			r := newSchemaRound(t, testsize.Rand(seed, fmt.Sprint("schema ", round)))
			changes := []func(){r.addColumn, r.renameColumn, r.swapInNewColumn, r.swapTwoColumns, r.dropColumn, r.dropColumnWithCascade, r.renameTable, r.swapTable}
			for _, i := range r.random.Perm(len(changes)) {
				changes[i]()
				r.checkOrRepair()
			}
		})
	}
}

// schemaRound is one table, as its application and its consumer know it.
type schemaRound struct {
	*backfillFixture
	random  *rand.Rand
	table   string
	columns []string // without the key
	// fields has the present name of the column that each field was captured from, or "" if that was dropped.
	fields map[string]string
	// replaced is the table that has kept the trigger.
	replaced string
	// emptied is the last message before the consumer emptied its copy.
	emptied string
}

func newSchemaRound(t *testing.T, random *rand.Rand) *schemaRound {
	r := &schemaRound{
		backfillFixture: emptyBackfillFixture(t), random: random, table: "items", emptied: "0",
		columns: []string{"a", "b", "c", "d", "e", "f"}, fields: map[string]string{"a": "a", "b": "b", "c": "c", "d": "d", "e": "e"},
	}
	r.exec(`CREATE TABLE items (id int PRIMARY KEY, a int, b int, c int, d int, e int, f int);
		SELECT postrider.capture('items', 'items', '{a,b,c,d,e}')`)
	r.check(r.write())
	return r
}

func (r *schemaRound) pick(names []string) string { return names[r.random.IntN(len(names))] }

// freeName may be one that a column had before.
func (r *schemaRound) freeName() string {
	return r.pick(slices.DeleteFunc(strings.Split("abcdefghij", ""), func(name string) bool { return slices.Contains(r.columns, name) }))
}

func (r *schemaRound) alter(change string) {
	r.Log(change)
	r.exec(`ALTER TABLE ` + r.table + ` ` + change)
}

func (r *schemaRound) add(name string) {
	r.alter(`ADD ` + name + ` bigint`)
	r.columns = append(r.columns, name)
}

// rename notes a drop if the new name is empty.
func (r *schemaRound) rename(from, to string) {
	r.columns = slices.DeleteFunc(r.columns, func(name string) bool { return name == from })
	if to != "" {
		r.alter(`RENAME ` + from + ` TO ` + to)
		r.columns = append(r.columns, to)
	}
	for field, column := range r.fields {
		if column == from {
			r.fields[field] = to
		}
	}
}

func (r *schemaRound) addColumn()    { r.add(r.freeName()) }
func (r *schemaRound) renameColumn() { r.rename(r.pick(r.columns), r.freeName()) }

func (r *schemaRound) swapInNewColumn() {
	name := r.pick(slices.DeleteFunc(slices.Clone(r.columns), func(name string) bool { return r.fields[name] != name }))
	r.add("new")
	r.exec(`UPDATE ` + r.table + ` SET new = ` + name)
	r.rename(name, r.freeName())
	r.rename("new", name)
}

func (r *schemaRound) swapTwoColumns() {
	order := r.random.Perm(len(r.columns))
	one, other := r.columns[order[0]], r.columns[order[1]]
	r.rename(one, "spare")
	r.rename(other, one)
	r.rename("spare", other)
}

func (r *schemaRound) dropColumn() {
	name := r.pick(r.columns)
	_, err := r.pool.Exec(r.Context(), `ALTER TABLE `+r.table+` DROP `+name)
	r.Log("DROP", name, err)
	if err == nil {
		r.rename(name, "")
	}
}

func (r *schemaRound) dropColumnWithCascade() {
	name := r.pick(r.columns)
	r.alter(`DROP ` + name + ` CASCADE`)
	r.rename(name, "")
}

func (r *schemaRound) renameTable() {
	r.alter(`RENAME TO things`)
	r.table = "things"
}

func (r *schemaRound) swapTable() {
	r.exec(`CREATE TABLE next (LIKE ` + r.table + ` INCLUDING ALL); INSERT INTO next TABLE ` + r.table)
	r.alter(`RENAME TO former; ALTER TABLE next RENAME TO ` + r.table)
	r.replaced = "former"
}

// write deletes a row, and inserts or updates some, with new values in all columns. It leaves the others.
func (r *schemaRound) write() error {
	const keys = 8
	statements := []string{fmt.Sprintf(`DELETE FROM %s WHERE id = %d`, r.table, r.random.IntN(keys))}
	for range 3 {
		var values []string
		for range r.columns {
			values = append(values, fmt.Sprint(r.random.Int32()))
		}
		statements = append(statements, fmt.Sprintf(`INSERT INTO %s (id, %s) VALUES (%d, %s) ON CONFLICT (id) DO UPDATE SET (%[2]s) = ROW(%[4]s)`,
			r.table, strings.Join(r.columns, ", "), r.random.IntN(keys), strings.Join(values, ", ")))
	}
	_, err := r.pool.Exec(r.Context(), strings.Join(statements, "; "))
	return err
}

// meaning returns the column that has the field's name, or else the one that it was captured from.
func (r *schemaRound) meaning(field string) string {
	if slices.Contains(r.columns, field) {
		return field
	}
	return r.fields[field]
}

func (r *schemaRound) compare() {
	r.Helper()
	pairs := "'id', id"
	for field := range r.fields {
		pairs += fmt.Sprintf(", '%s', %s", field, r.meaning(field))
	}
	r.expect(`SELECT jsonb_object_agg(key, convert_from(payload, 'UTF8')::jsonb)
		FROM (SELECT DISTINCT ON (key) * FROM postrider.log_0 WHERE seq > `+r.emptied+` ORDER BY key, seq DESC) AS last WHERE type <> 'deleted'`,
		r.value(`SELECT jsonb_object_agg(id, jsonb_build_object(`+pairs+`)) FROM `+r.table))
}

func (r *schemaRound) checkOrRepair() {
	err := r.write()
	found := r.findings()
	if len(found) == 0 || !found[0].Bad {
		r.check(err)
		r.compare()
	}
	if len(found) > 0 {
		r.repair(found[0])
		r.hasNoFinding()
		r.check(r.write())
		r.compare()
	}
}

// repair does what the advice says. Afterwards each field has its column's name.
func (r *schemaRound) repair(advice finding) {
	r.Log(advice.Text)
	fields := map[string]string{}
	for field := range r.fields {
		if column := r.meaning(field); column != "" {
			fields[column] = column
		}
	}
	r.fields = fields
	if strings.Contains(strings.Join(advice.Steps, " "), "empty each copy") {
		r.emptied = r.value(`SELECT max(seq) FROM postrider.log_0`)
	}
	if r.replaced != "" { // only the owner knows the columns
		r.exec(fmt.Sprintf(`SELECT postrider.uncapture('%s'); SELECT postrider.capture('%s', 'items', '{%s}')`,
			r.replaced, r.table, strings.Join(slices.Sorted(maps.Keys(fields)), ",")))
		r.replaced = ""
	}
	r.follow(advice)
	if !advice.Bad { // the call of capture may have renamed fields
		r.backfill(0, "is complete", r.table, "--yes")
	}
}
