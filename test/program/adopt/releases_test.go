package adopt_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// fixture creates a table named outbox, and has the flags that describe its layout.
type fixture struct {
	name, sql string
	flags     []string
}

// everyPart uses each kind of source, with names and constants that look like SQL.
var everyPart = []fixture{
	{"fields and constants", `CREATE TABLE outbox (id text PRIMARY KEY, "a""(b" json, meta bytea, key text, day date, status text, "Done On" timestamp, due timestamp, sent_at timestamptz);
		INSERT INTO outbox VALUES ('1', '{"p": {"q": "YQ=="}, "h": {"x": "y"}}', '{"k": 1}', 'k', '2020-01-01')`,
		[]string{"--map", `payload=meta.p.q,decode=base64,topic='(r).key, ''x''',key=meta.k,type='{}',content_type=meta.c,headers=a"(b,header.day=day,header.c='WHEN ',header.f=meta.f`,
			"--map", "pending=NULL,sent='it''s done',failed=,sent_at=Done On,not_before=due"}},
	{"large objects and a zone", `CREATE TABLE outbox (id uuid PRIMARY KEY, payload oid, gone timestamp, lost timestamp); INSERT INTO outbox VALUES (gen_random_uuid(), lo_from_bytea(0, 'p'))`,
		[]string{"--map", "sent_at=gone,abandoned_at=lost,zone=Asia/Tokyo"}},
	{"deleted rows", plainTable, []string{"--delete-sent", "--at-commit"}},
	{"Debezium", routerTable(), nil},
}

// allFixtures returns the tables of this package, with and without their flags.
func allFixtures(t *testing.T) []fixture {
	all := slices.Clone(everyPart)
	add := func(name, sql string, flags ...string) {
		all = append(all, fixture{name, sql, nil})
		if i := slices.IndexFunc(flags, func(flag string) bool { return flag == "--unsent" || flag == "--order" }); i >= 0 {
			flags = flags[:i]
		}
		if len(flags) > 0 {
			all = append(all, fixture{name + " with flags", sql, flags})
		}
	}
	table := func(columns, rows string) string {
		return "CREATE TABLE outbox (" + columns + "); INSERT INTO outbox " + rows
	}
	add("plain", plainTable)
	add("partitioned", partitioned)
	add("watched", watchedTable, watchedFlags...)
	add("tutorial", tutorialTables(t), "--map", "key=payload.customer_id,topic=orders")
	for _, c := range layouts {
		add(c.name, c.table+"; INSERT INTO outbox VALUES ("+c.row+")", c.flags...)
	}
	for _, c := range commonTables {
		add(c.name, table(c.columns, "VALUES ("+c.row+")"), c.flags...)
	}
	for i, c := range homeMadeTables {
		add(fmt.Sprint("home-made ", i), homeMadeTypes+";"+table(c.columns, "VALUES ("+c.row+")"))
	}
	for _, c := range projectTables {
		add("project "+c.name, table(c.columns, "("+c.insert+") VALUES "+c.others+", ("+c.pending+", '1')"), strings.Fields(c.flags)...)
	}
	for _, c := range doubtfulTables {
		add(c.table, table("id int, payload text, "+c.columns, c.rows), "--map", c.flag)
	}
	for _, c := range ambiguousTables {
		add(c.name, c.sql("outbox"))
	}
	for _, name := range slices.Sorted(maps.Keys(refusedFrameworks)) {
		add(name, "CREATE TABLE outbox ("+refusedFrameworks[name]+")")
	}
	return all
}

// outcome is the result of adopt --yes.
type outcome struct {
	parts          map[string]string // nil after a refusal
	notes, refusal string
}

func (r *rig) adoptWith(binary, schema string, flags ...string) outcome {
	r.Helper()
	code, stdout, stderr := programs.Run(r, r.env, binary, append([]string{"adopt", "--yes", "--table", schema + ".outbox", "--route", schema}, flags...)...)
	if code == 2 {
		return outcome{refusal: strings.SplitN(stderr, "\n", 2)[0]}
	} else if code != 0 {
		r.Fatalf("%s: exit code %d\n%s", schema, code, stderr)
	}
	o := outcome{parts: map[string]string{}, notes: strings.Join(regexp.MustCompile(`(?m)^(Note:|  layout) .*`).FindAllString(stdout, -1), "\n")}
	for _, part := range regexp.MustCompile(`(?m)^  ([a-z]\S*) +(.*)`).FindAllStringSubmatch(strings.Split(stdout, "\n\n")[1], -1) {
		if part[1] != "layout" && part[2] != "none" && !strings.Contains(part[2], "the session") {
			o.parts[part[1]] = part[2]
		}
	}
	return o
}

// adoptAll adopts each table with a binary. It then checks that --again of this version keeps the
// mapping, with and without the original flags, although new columns invite new guesses.
func adoptAll(t *testing.T, binary string, fixtures []fixture) (outcomes []outcome) {
	shared := rigOn(t, pgtest.Database(t), "")
	if code, _, stderr := programs.Run(t, shared.env, binary, "migrate", "up", "--shards", "1"); code != 0 {
		t.Fatal(stderr)
	}
	for i, f := range fixtures {
		shared.exec(fmt.Sprintf("CREATE SCHEMA t%d; SET LOCAL search_path = t%[1]d; %s", i, f.sql))
		outcomes = append(outcomes, shared.adoptWith(binary, fmt.Sprint("t", i), f.flags...))
	}
	shared.run(0, "", "migrate", "up")
	for i, f := range fixtures {
		if outcomes[i].parts == nil {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			r, schema := shared.in(t), fmt.Sprint("t", i)
			r.exec("ALTER TABLE " + schema + ".outbox ADD IF NOT EXISTS dispatched_at timestamptz, ADD deliver_at timestamptz, ADD ordering_key text")
			runs := [][]string{{"--again"}}
			if f.flags != nil {
				runs = append(runs, append([]string{"--again"}, f.flags...))
			}
			for _, flags := range runs {
				if again := r.adoptWith(programs.Postrider, schema, flags...); !maps.Equal(again.parts, outcomes[i].parts) {
					t.Errorf("%q changes the mapping\nfrom %v\nto   %v %s", flags, outcomes[i].parts, again.parts, again.refusal)
				}
			}
		})
	}
	return outcomes
}

// The whole matrix has every table. There the released binaries adopt them too, and each difference is logged.
func TestMappingsAreStable(t *testing.T) {
	t.Parallel()
	fixtures, releases := everyPart, []string(nil)
	if testsize.Wide() {
		fixtures = allFixtures(t)
		releases = []string{"d9bedd8", "bc988bd0", "986af91a", "a1081b10", "27ac0fd6", "4ca8aa51", "fa944883"}
	}
	current := adoptAll(t, programs.Postrider, fixtures)
	for i, f := range everyPart {
		if current[i].parts == nil {
			t.Errorf("%s: %s", f.name, current[i].refusal)
		}
	}
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) {
			for i, old := range adoptAll(t, programs.Released(t, commit), fixtures) {
				compareOutcomes(t, fixtures[i].name, old, current[i])
			}
			t.Logf("compared %d cases", len(fixtures))
		})
	}
}

// compareOutcomes fails if a part changes and the plan names neither a framework nor the column.
// A message may gain a key or a type without a note.
func compareOutcomes(t *testing.T, name string, old, now outcome) {
	if old.parts == nil || now.parts == nil {
		if old.parts != nil || now.parts != nil {
			t.Logf("%s: %s => %s", name, cmp.Or(old.refusal, "adopted"), cmp.Or(now.refusal, "adopted"))
		}
		return
	}
	both := maps.Clone(old.parts)
	maps.Copy(both, now.parts)
	for _, part := range slices.Sorted(maps.Keys(both)) {
		was, is := old.parts[part], now.parts[part]
		if was == is {
			continue
		}
		t.Logf("%s: %s: %s => %s", name, part, cmp.Or(was, "none"), cmp.Or(is, "none"))
		_, column, _ := strings.Cut(both[part], "column ")
		column, _, _ = strings.Cut(column, ",")
		explained := strings.Contains(now.notes, "  layout ") || strings.Contains(now.notes, "Column "+column+" ")
		if gained := was == "" && (part == "key" || part == "type"); !explained && !gained {
			t.Errorf("%s: the plan does not explain the change of %s", name, part)
		}
	}
}
