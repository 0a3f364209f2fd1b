package adopt_test

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// session returns one connection.
func (r *rig) session() *pgx.Conn {
	r.Helper()
	conn := must(pgx.Connect(r.Context(), r.url))(r)
	r.Cleanup(func() { _ = conn.Close(r.Context()) })
	return conn
}

// newRole returns the name of a new role without privileges, and the database as this role sees it.
func (r *rig) newRole() (string, *rig) {
	r.Helper()
	name, password, u := "r"+uuid.NewString()[:8], uuid.NewString(), must(url.Parse(r.url))(r)
	r.exec("CREATE ROLE " + name + " LOGIN PASSWORD '" + password + "'")
	r.Cleanup(func() {
		if r.query("SELECT 1 FROM pg_roles WHERE rolname = '"+name+"'") != "" {
			r.exec("DROP OWNED BY " + name + " CASCADE; DROP ROLE " + name)
		}
	})
	u.User = url.UserPassword(name, password)
	return name, rigOn(r.T, u.String(), "")
}

func (r *rig) printed(flags ...string) string {
	r.Helper()
	return r.run(0, "", append([]string{"adopt", "--table", "outbox", "--print", "--no-transaction"}, flags...)...)
}

func TestNoSettingChangesAMessage(t *testing.T) {
	t.Parallel()
	r := newRig(t, `CREATE TABLE outbox (id serial PRIMARY KEY, key bytea, payload text, status text DEFAULT 'pending',
		at timestamptz DEFAULT '2020-03-04 05:06:07Z', day date DEFAULT '2020-03-04', span interval DEFAULT '1 day 2 hours',
		part float8 DEFAULT 0.1::float8 + 0.2, list bytea[] DEFAULT '{a}', name regclass DEFAULT 'pg_class')`)
	r.adopt("--move", "--map", "header.at=at,header.day=day,header.span=span,header.part=part,header.list=list,header.name=name")
	const insert = `INSERT INTO public.outbox (key) VALUES (convert_to('ordér', 'UTF8')), (decode('ff00', 'hex'));`
	r.exec(insert)
	must(r.session().Exec(t.Context(), `SET bytea_output = escape; SET DateStyle = 'SQL, DMY'; SET TimeZone = 'Asia/Tokyo'; SET extra_float_digits = -3;
		SET IntervalStyle = iso_8601; SET quote_all_identifiers = on; SET standard_conforming_strings = off; SET search_path = '';`+insert))(t)
	var got []string
	for _, m := range r.relay().all() {
		delete(m.Headers, "outbox-id")
		got = append(got, fmt.Sprint(m.Key, " ", m.Headers))
	}
	const headers = ` map[at:2020-03-04 05:06:07+00 day:2020-03-04 list:{"\\x61"} name:pg_class part:0.30000000000000004 span:1 day 02:00:00]`
	slices.Sort(got)
	if want := []string{`\xff00` + headers, `\xff00` + headers, "ordér" + headers, "ordér" + headers}; !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestNullHeadersAreLeftOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable+`ALTER TABLE outbox ADD headers json`)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (headers) VALUES ('{"none": null, "word": "null", "inner": {"a": null}}')`)
	if got, want := fmt.Sprint(r.relay().all()[0].Headers), `map[inner:{"a": null} outbox-id:1 word:null]`; got != want {
		t.Errorf("the headers are %s, want %s", got, want)
	}
}

func TestAStatusOfTheApplicationStays(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"--delete-sent=false": "sent cancelled cancelled cancelled sent",
		"--delete-sent":       "cancelled cancelled cancelled",
	} {
		t.Run(flag, func(t *testing.T) {
			r := newRig(t, plainTable+`INSERT INTO outbox (payload, status) VALUES ('a', 'taken'), ('b', 'taken')`)
			r.adopt("--move", "--unsent", "status = 'taken'", "--map", "sent=sent,failed=failed", flag)
			r.exec(`INSERT INTO outbox (payload, key) VALUES ('c', 'k'), ('bad', 'other'), ('d', 'k'); UPDATE outbox SET status = 'cancelled' WHERE id IN (2, 3, 4)`)
			r.relay().gets("a b c d")
			r.await(`SELECT status FROM outbox ORDER BY id`, want)
		})
	}
}

// Doctrine asks for lastval() after an INSERT.
func TestLastvalIsTheApplications(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--at-commit=false", "--at-commit"} {
		t.Run(flag, func(t *testing.T) {
			r := newRig(t, plainTable+`ALTER SEQUENCE outbox_id_seq RESTART 100; CREATE SEQUENCE orders START 500`)
			r.adopt("--move", flag)
			name, app := r.newRole()
			r.exec("GRANT ALL ON outbox, outbox_id_seq, orders TO " + name)
			sessions := []*pgx.Conn{app.session(), r.session(), app.session()}
			for _, c := range []struct {
				sql  string
				want []int64 // for each session
			}{
				{`INSERT INTO outbox (payload) VALUES ('a')`, []int64{100, 101, 102}},
				{`INSERT INTO outbox (key) VALUES ('b'), (repeat('k', 2000))`, []int64{104, 106, 108}}, // one is refused
				{`SELECT nextval('orders'); INSERT INTO outbox (id) VALUES (currval('orders'))`, []int64{500, 501, 502}},
				{`UPDATE outbox SET payload = payload || 'x' WHERE id = 100`, []int64{500, 501, 502}},
			} {
				for _, s := range sessions {
					must(s.Exec(t.Context(), c.sql))(t)
				}
				for i, s := range sessions {
					var got int64
					if err := s.QueryRow(t.Context(), `SELECT lastval()`).Scan(&got); err != nil || got != c.want[i] {
						t.Errorf("after %s, lastval() is %d, want %d: %v", c.sql, got, c.want[i], err)
					}
				}
			}
		})
	}
}

// Alembic writes its version table in the transaction of the script, and names no schema.
func TestScriptLeavesTheSessionAsItWas(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	script, tool := r.printed(), r.session()
	if parameter := regexp.MustCompile(`[^:\w\\]:\w+`).FindString(script); parameter != "" {
		t.Errorf("SQLAlchemy takes %s for a parameter", parameter)
	}
	settings := func() (all string) {
		must(0, tool.QueryRow(t.Context(), `SELECT string_agg(name || '=' || setting, ' ' ORDER BY name) FROM pg_settings WHERE name NOT LIKE 'plpgsql.%'`).Scan(&all))(t)
		return all
	}
	must(tool.Exec(t.Context(), `BEGIN; SET search_path = "a, b", public; SET lock_timeout = '77s'; SET standard_conforming_strings = off`))(t)
	before := settings()
	for _, sql := range []string{script, `INSERT INTO outbox DEFAULT VALUES; COMMIT`} {
		must(tool.Exec(t.Context(), sql))(t)
		if settings() != before {
			t.Fatalf("the settings have changed after %.40q", sql)
		}
	}
}

func TestScriptCanBeReplayed(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	owner, _ := r.newRole()
	r.exec("ALTER TABLE outbox OWNER TO " + owner)
	script := r.printed()
	r.exec("REASSIGN OWNED BY " + owner + " TO CURRENT_USER; DROP ROLE " + owner)

	r.exec(script)
	r.exec(`INSERT INTO outbox (payload) VALUES ('a')`)
	r.exec(script)
	r.adopt("--switch")
	r.exec(script)
	const reset = `DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + plainTable
	r.exec(reset)
	r.exec(script)
	r.exec(`INSERT INTO outbox (payload) VALUES ('b')`)
	b := r.relay()
	b.gets("a b")
	r.await(`SELECT status FROM outbox`, "sent")
	r.await(`SELECT count(DISTINCT id) FROM postrider.messages`, "2") // both rows had the id 1
	b.stop()

	for sql, want := range map[string]string{
		reset + `INSERT INTO outbox DEFAULT VALUES;`:                              "has pending rows",
		`ALTER TABLE outbox RENAME TO events; CREATE TABLE outbox (LIKE events);`: "another table was adopted under this name",
	} {
		if _, err := r.pool.Exec(t.Context(), sql+script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("after %s: %v, want %q", sql, err, want)
		}
	}
}
