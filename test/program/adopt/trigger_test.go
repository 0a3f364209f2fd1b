package adopt_test

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// partitioned has a partition whose columns are in another order.
const partitioned = `CREATE TABLE outbox (id bigserial, key text DEFAULT 'k', payload text, status text DEFAULT 'pending', day int DEFAULT 1, PRIMARY KEY (id, day)) PARTITION BY LIST (day);
	CREATE TABLE day1 (day int NOT NULL, status text, payload text, key text, id bigint NOT NULL);
	ALTER TABLE outbox ATTACH PARTITION day1 FOR VALUES IN (1);`

func TestTriggerSeesEveryInsert(t *testing.T) {
	t.Parallel()
	// The newest PostgreSQL, and an ordinary role that owns all tables.
	server := pgtest.ServerOf(t, pgserver.Version18)
	superuser := rigOn(t, server.URL("postgres"), `CREATE ROLE app LOGIN PASSWORD 'p'; GRANT SET ON PARAMETER session_replication_role TO app`)
	for flag, updated := range map[string]string{"--at-commit=false": "draft", "--at-commit": "final"} {
		t.Run(flag, func(t *testing.T) {
			owner := must(url.Parse(pgtest.DatabaseOn(t, server)))(t)
			owner.User = url.UserPassword("app", "p")
			superuser.in(t).exec(`ALTER DATABASE ` + owner.Path[1:] + ` OWNER TO app`)
			r := rigOn(t, owner.String(), partitioned+`INSERT INTO outbox (payload) VALUES ('early')`)
			must(pgstore.Migrate(t.Context(), r.pool, pgstore.Options{Shards: 2}))(t)
			r.adopt("--move", flag)
			must(r.pool.CopyFrom(t.Context(), pgx.Identifier{"outbox"}, []string{"payload"}, pgx.CopyFromRows([][]any{{"a"}, {"b"}})))(t)
			for _, sql := range []string{
				`INSERT INTO outbox (payload, status) VALUES ('c', 'pending'), ('no', 'sent'), ('d', 'pending')`,
				`BEGIN; INSERT INTO outbox (payload) VALUES ('no'); ROLLBACK`,
				`INSERT INTO outbox (payload) VALUES ('deleted'); DELETE FROM outbox WHERE payload = 'deleted'`,
				`INSERT INTO outbox (payload) VALUES ('draft'); UPDATE outbox SET payload = 'final' WHERE payload = 'draft'`,
				`CREATE TABLE day2 PARTITION OF outbox FOR VALUES IN (2); INSERT INTO day2 (payload, day) VALUES ('partition', 2)`,
				`SET LOCAL session_replication_role = replica; INSERT INTO outbox (payload) VALUES ('replica')`,
				`ALTER TABLE outbox RENAME payload TO r; ALTER TABLE outbox ADD extra int DEFAULT 1; ALTER TABLE outbox RENAME TO events`,
				`INSERT INTO events (r) VALUES ('renamed')`,
			} {
				r.exec(sql)
			}
			r.relay().gets("early a b c d deleted " + updated + " partition replica renamed")
			r.await(`SELECT DISTINCT status FROM events`, "sent")
			r.run(0, "Removed the trigger", "adopt", "--table", "events", "--undo", "--yes")
		})
	}
}

func TestTriggerNeverFailsTheApplication(t *testing.T) {
	t.Parallel()
	r := newRig(t, `CREATE TABLE outbox (id uuid UNIQUE DEFAULT gen_random_uuid(), topic text DEFAULT 't', type text, content_type text,
		payload text DEFAULT '', meta text DEFAULT '{"k": "\u0000"}', headers jsonb, status text DEFAULT 'pending', created_at timestamp);
		ALTER TABLE outbox REPLICA IDENTITY FULL; CREATE PUBLICATION everything FOR ALL TABLES`)
	r.adopt("--move", "--map", "key=meta.k")
	refused := r.query(`SELECT oid::regclass FROM pg_class WHERE relname LIKE '%refused'`)
	for _, c := range [][3]string{
		{"id", "NULL", "the id is empty"},
		{"topic", "NULL", "the topic is empty"},
		{"topic", "repeat('é', 128)", "more than 255 bytes in the topic"},
		{"type", "repeat('t', 256)", "more than 255 bytes in the type"},
		{"content_type", "repeat('t', 256)", "more than 255 bytes in the content_type"},
		{"payload", "repeat('p', 16777217)", "more than 16777216 bytes in the payload"},
		{"meta", "json_build_object('k', repeat('k', 1025))", "more than 1024 bytes in the key"},
		{"meta", `'{"k": "\ud800"}'`, "column meta is not valid JSON"},
		{"meta", "repeat('[', 100000)", "column meta is not valid JSON"},
		{"headers", "'[1]'", "the headers are not a JSON object"},
		{"headers", "jsonb_build_object('h', repeat('h', 65536))", "more than 65536 bytes in the headers"},
		{"status", "'PENDING'", "the status is not pending, sent or failed"},
	} {
		r.exec("DELETE FROM " + refused + "; INSERT INTO outbox (" + c[0] + ") VALUES (" + c[1] + ")")
		r.await("SELECT reason FROM "+refused, c[2])
	}
	r.run(1, "1 row of table", "status", "--check")
	r.exec(`INSERT INTO outbox (payload) VALUES ('good'), ('good')`)
	// A message that a subtransaction has written would have another xmin.
	r.await(`SELECT xmin = xid::xid FROM postrider.log_0 UNION SELECT xmin = xid::xid FROM postrider.log_1`, "t")
	r.relay().gets("good good")
	r.run(0, "was kept, because it has rejected rows", adoptArgs("--undo")...)
}

// An UPDATE makes no message. If the old relay would have sent its row, status says so.
func TestUpdatesAreNotMissedInSilence(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt()
	r.exec(`INSERT INTO outbox (payload) VALUES ('a'); UPDATE outbox SET status = 'taken'; UPDATE outbox SET status = 'pending', payload = 'a'`)
	r.exec(`INSERT INTO outbox (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET payload = 'b'`)
	r.run(1, "1 row of table", "status", "--check")
	r.exec(`UPDATE outbox SET status = 'sent', payload = NULL; UPDATE outbox SET status = 'pending'`)
	r.run(1, "2 rows of table", "status", "--check")
}

// doctor names each way around the trigger, and the command that it prints sends the rows.
func TestDoctorFindsMissedRows(t *testing.T) {
	t.Parallel()
	r := newRig(t, partitioned)
	r.adopt("--move")
	r.exec(`CREATE TABLE day2 PARTITION OF outbox FOR VALUES IN (2); INSERT INTO day2 (payload, day) VALUES ('a', 2)`)
	mend := func(says string) {
		t.Helper()
		_, out, _ := programs.Run(t, r.env, programs.Postrider, "doctor")
		if !strings.Contains(out, says) {
			t.Fatalf("doctor does not say %q:\n%s", says, out)
		}
		if command := regexp.MustCompile(`adopt --table .* --repair`).FindString(out); command != "" {
			r.run(0, "Repaired the trigger", append(strings.Fields(command), "--yes")...)
		}
	}
	mend("route outbox sends the rows of public.outbox")
	b := r.relay()
	b.gets("a")
	r.exec(`CREATE TABLE day3 (LIKE outbox INCLUDING ALL); INSERT INTO day3 (payload, day) VALUES ('b', 3); ALTER TABLE outbox ATTACH PARTITION day3 FOR VALUES IN (3)`)
	b.stop()
	r.exec(`INSERT INTO outbox (payload, day) VALUES ('after', 3)`)
	mend("partition public.day3 had rows")
	mend("partition public.day3 had rows")
	b = r.relay()
	b.gets("after b")
	r.exec(`ALTER TABLE day1 DISABLE TRIGGER ALL; INSERT INTO outbox (payload) VALUES ('c')`)
	mend("has a disabled trigger")
	r.exec(`INSERT INTO outbox (payload) VALUES ('d')`)
	b.gets("after b c d")
	if _, err := r.pool.Exec(t.Context(), `ALTER TABLE outbox DROP key`); err == nil {
		t.Fatal("a mapped column can be dropped")
	}
	r.exec(`ALTER TABLE outbox DROP key CASCADE`)
	mend("a mapped column was dropped")
	r.exec(`INSERT INTO outbox (payload) VALUES ('e')`)
}

// The application needs no right on Postrider's tables, and the relay none on the application's.
func TestRights(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"a superuser after the roles", "the owner before the roles"} {
		t.Run(who, func(t *testing.T) {
			root := rigOn(t, pgtest.Database(t), "")
			prefix := "r" + uuid.NewString()[:8] + "_"
			as := func(role string) *rig {
				password, u := uuid.NewString(), must(url.Parse(root.url))(t)
				root.exec("ALTER ROLE " + prefix + role + " LOGIN PASSWORD '" + password + "'")
				u.User = url.UserPassword(prefix+role, password)
				return rigOn(t, u.String(), "")
			}
			named := strings.NewReplacer("@", prefix).Replace
			root.exec(named(`CREATE ROLE @shop; CREATE ROLE @app; GRANT CREATE ON SCHEMA public TO @shop; GRANT CREATE ON DATABASE ` + root.query("SELECT current_database()") + ` TO @shop`))
			t.Cleanup(func() {
				root.exec(root.query(named(`SELECT format('DROP OWNED BY %s CASCADE; DROP ROLE %1$s;', rolname) FROM pg_roles WHERE starts_with(rolname, '@')`)))
			})
			shop := as("shop")
			shop.exec(partitioned + named(`GRANT INSERT ON outbox TO @app; GRANT USAGE ON outbox_id_seq TO @app;
				CREATE TABLE updaters (name text);
				CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO updaters VALUES (current_user); RETURN NULL; END';
				CREATE TRIGGER note AFTER UPDATE ON outbox FOR EACH ROW EXECUTE FUNCTION note()`))
			shop.run(0, "", "migrate", "up")
			roles := must(pgstore.RolesScript(pgstore.Options{}, pgstore.Roles{
				Owner: named("@owner"), Writer: named("@writer"), Relay: named("@relay"), Viewer: named("@viewer"), Operator: named("@operator"), Consumer: named("@consumer"),
			}))(t)
			if strings.Contains(who, "superuser") {
				root.exec(roles)
				as("viewer").refuses("it belongs to the role")
				root.adopt("--move")
			} else {
				shop.adopt("--move")
				root.exec(roles)
			}
			shop.exec(`CREATE TABLE day2 PARTITION OF outbox FOR VALUES IN (2)`)
			as("app").exec(`INSERT INTO outbox (payload, key, day) VALUES ('a', 'k', 2), ('b', repeat('k', 2000), 1)`)
			as("relay").relay()
			root.await(`SELECT name FROM updaters`, named("@shop"))
			root.await(named(`SELECT has_function_privilege('@viewer', oid, 'EXECUTE') FROM pg_proc WHERE proname ~ '^adopted.*(mark|trigger)'`), "f f")
			viewer := as("viewer")
			viewer.run(1, "1 row of table", "status", "--check")
			root.exec(root.query(`SELECT 'REVOKE ALL ON ' || oid::regclass || ' FROM ` + prefix + `viewer' FROM pg_class WHERE relname LIKE '%refused'`))
			root.exec(regexp.MustCompile(`GRANT .*;`).FindString(viewer.run(0, "which this role cannot read", "status")))
			look := regexp.MustCompile(`SELECT \* .*;`).FindString(viewer.run(1, "1 row of table", "status", "--check"))
			if tag := must(viewer.pool.Exec(t.Context(), look))(t); tag.RowsAffected() != 1 {
				t.Errorf("%q shows %d rows", look, tag.RowsAffected())
			}
		})
	}
}
