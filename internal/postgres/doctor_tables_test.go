package postgres_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// begin opens a transaction in a session of its own.
func (p *patient) begin(database, application string, statements ...string) pgx.Tx {
	p.Helper()
	config, err := pgx.ParseConfig(p.server.URL(database))
	if err != nil {
		p.Fatal(err)
	}
	config.RuntimeParams["application_name"] = application
	conn, err := pgx.ConnectConfig(p.Context(), config)
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { _ = conn.PgConn().Conn().Close() }) // nothing rests on how it ends
	tx, err := conn.Begin(p.Context())
	if err != nil {
		p.Fatal(err)
	}
	for _, s := range statements {
		if _, err := tx.Exec(p.Context(), s); err != nil {
			p.Fatal(err)
		}
	}
	return tx
}

func TestDoctorOpen(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t, pgtest.TwoPhase)
	weak := p.as("weak", "")
	ask := func(d *postgres.Doctor) []postgres.OpenTransaction {
		return mustAnswer[[]postgres.OpenTransaction](t)(d.Open(t.Context()))
	}
	if open := ask(p.Doctor); len(open) != 0 {
		t.Errorf("nobody has one open: %+v", open)
	}
	prepared := p.begin("postgres", "", `CREATE TABLE prepared ()`)
	if _, err := prepared.Exec(t.Context(), `PREPARE TRANSACTION 'it''s one'`); err != nil {
		t.Fatal(err)
	}
	idle := p.begin("postgres", "worker\x1b", `SELECT pg_current_xact_id()`)
	p.exec(`CREATE DATABASE another`)
	p.begin("another", "elsewhere", `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`)
	p.exec(`SELECT pg_current_xact_id()`)

	open := ask(p.Doctor)
	if len(open) != 3 {
		t.Fatalf("%d are open: %+v", len(open), open)
	}
	for i, want := range []postgres.OpenTransaction{
		{Prepared: "it's one", Database: "postgres", Here: true, User: "postgres", HasID: true},
		{Database: "postgres", Here: true, User: "postgres", Application: `worker\x1b`, State: "idle in transaction", HasID: true},
		{Database: "another", User: "postgres", Application: "elsewhere", State: "idle in transaction"},
	} {
		got := open[i]
		if got.Age <= 0 || got.Age > time.Minute || got.Holds <= 0 || (got.PID == 0) != (want.Prepared != "") || i > 0 && got.Age > open[i-1].Age {
			t.Errorf("%+v", got)
		}
		got.Age, got.Holds, got.PID = 0, 0, 0
		if got.Application != want.Application && !strings.HasPrefix(got.Application, "worker") { // what is not ASCII is for the server to show
			t.Errorf("%+v", got)
		}
		got.Application = want.Application
		if got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	seen := ask(weak)
	if len(seen) != 3 || seen[0].Prepared == "" || seen[0].Age < 0 || seen[1].Age != -1 || seen[1].State != "" || seen[1].PID == 0 || seen[1].Holds < seen[2].Holds || seen[2].Age != -1 {
		t.Errorf("for a role without rights: %+v", seen)
	}
	p.exec(`GRANT pg_read_all_stats TO weak`)
	if seen := ask(weak); len(seen) != 3 || seen[1].Age <= 0 || seen[1].State == "" {
		t.Errorf("for a role with the right: %+v", seen)
	}
	p.exec(`ROLLBACK PREPARED 'it''s one'`)
	if err := idle.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if open := ask(p.Doctor); len(open) != 1 || open[0].Here {
		t.Errorf("at the end: %+v", open)
	}
}

func TestDoctorTables(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t, "autovacuum=off")
	ask := func() map[string]postgres.TableFacts {
		all := map[string]postgres.TableFacts{}
		for _, f := range mustAnswer[[]postgres.TableFacts](t)(p.Tables(t.Context())) {
			all[f.Name] = f
		}
		return all
	}
	for name, f := range ask() {
		if f.NoAutovacuum || f.Dead != 0 || f.FreezeMaxAge != 200_000_000 || f.FreezeAge <= 0 || f.FreezeAge > 10_000 || f.Bytes > 1<<20 {
			t.Errorf("%s, new: %+v", name, f)
		}
	}
	if log, ok := ask()["log_1"]; !ok || log.Bytes == 0 {
		t.Errorf("there is no log: %+v", log)
	}
	p.exec(`SELECT postrider.enqueue('t', 'x', key => i::text) FROM generate_series(1, 2000) AS i`)
	p.exec(`DELETE FROM postrider.log_0`)
	p.exec(`ALTER TABLE postrider.log_1 SET (autovacuum_enabled = off, autovacuum_freeze_max_age = 100000)`)
	within(t, func() error {
		all := ask()
		if f := all["log_0"]; f.Live != 0 || f.Dead < 500 || f.NoAutovacuum || f.Bytes < 1<<16 {
			return fmt.Errorf("%+v", f)
		}
		if f := all["log_1"]; f.Live < 500 || f.Dead != 0 || !f.NoAutovacuum || f.FreezeMaxAge != 100_000 {
			return fmt.Errorf("%+v", f)
		}
		return nil
	})
	if topics := mustAnswer[[]string](t)(p.Topics(t.Context(), 2)); !slices.Equal(topics, []string{"t"}) {
		t.Errorf("topics %q", topics)
	}
	// Transactions that only take ids.
	p.exec(`DO $$ BEGIN FOR i IN 1..20000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
	if f := ask()["log_1"]; f.FreezeAge < 20_000 {
		t.Errorf("after 20000 transactions: %+v", f)
	}
}

// Whoever has the rights of the script lacks none. Each of them is missed, and the
// statement that is shown gives it.
func TestDoctorRights(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	script, err := postgres.RolesScript(postgres.Options{Shards: 2}, postgres.Roles{})
	if err != nil {
		t.Fatal(err)
	}
	ask := func(d *postgres.Doctor) postgres.RightsFacts {
		t.Helper()
		return mustAnswer[postgres.RightsFacts](t)(d.Rights(t.Context()))
	}
	relay, nobody, viewer := p.as("relay", ""), p.as("nobody", ""), p.as("viewer", "")
	p.exec(script + `; GRANT postrider_relay TO relay; GRANT postrider_viewer TO viewer`)
	if f := ask(relay); f.Role != "relay" || f.Reading != nil || f.Writing != nil || f.Hidden != nil {
		t.Errorf("a relay: %+v", f)
	}
	if f := ask(viewer); f.Reading != nil || f.Writing == nil {
		t.Errorf("a viewer: %+v", f)
	}
	f := ask(nobody)
	for _, want := range []string{`GRANT USAGE ON SCHEMA "postrider" TO "nobody"`, `GRANT SELECT ON SEQUENCE "postrider"."log_0_seq", "postrider"."log_1_seq" TO "nobody"`, `GRANT EXECUTE ON FUNCTION "postrider"."takes_topic" TO "nobody"`} {
		if !slices.Contains(f.Reading, want) {
			t.Errorf("%q is missing in %q", want, f.Reading)
		}
	}
	p.exec(strings.Join(append(f.Reading, f.Writing...), "; "))
	if f := ask(nobody); f.Reading != nil || f.Writing != nil {
		t.Errorf("after what was told: %+v", f)
	}
	for _, right := range []string{
		"USAGE ON SCHEMA postrider", "SELECT ON postrider.log_0", "SELECT ON postrider.log_1", "SELECT ON postrider.log_1_seq", "SELECT ON postrider.cursor", "SELECT ON postrider.meta",
		"SELECT ON postrider.route", "EXECUTE ON FUNCTION postrider.takes_topic", "DELETE ON postrider.log_1", "UPDATE ON postrider.cursor", "INSERT ON postrider.mark", "DELETE ON postrider.gap",
		"INSERT ON postrider.member", "UPDATE ON postrider.retention", "DELETE ON postrider.parked", "USAGE ON postrider.parked_arrival_seq",
	} {
		p.exec(`REVOKE ` + right + ` FROM nobody`)
		f := ask(nobody)
		if n := len(f.Reading) + len(f.Writing); n != 1 {
			t.Errorf("without %s: %+v", right, f)
			continue
		}
		p.exec(append(f.Reading, f.Writing...)[0])
	}
	if f := ask(nobody); f.Reading != nil || f.Writing != nil {
		t.Errorf("at the end: %+v", f)
	}
	p.exec(`ALTER TABLE postrider.log_1 ENABLE ROW LEVEL SECURITY`)
	if f := ask(nobody); !slices.Equal(f.Hidden, []string{`"postrider"."log_1"`}) {
		t.Errorf("with a policy: %+v", f)
	}
	if f := ask(p.Doctor); f.Hidden != nil {
		t.Errorf("with a policy, for a superuser: %+v", f)
	}
}

// everything asks each question, and returns the errors.
func everything(t *testing.T, d *postgres.Doctor) error {
	ctx := t.Context()
	_, server := d.Server(ctx)
	_, role := d.Role(ctx)
	_, slots := d.Slots(ctx)
	_, publication := d.Publication(ctx, "postrider", 2)
	_, open := d.Open(ctx)
	_, tables := d.Tables(ctx)
	_, rights := d.Rights(ctx)
	_, topics := d.Topics(ctx, 2)
	_, _, clock := d.Clock(ctx)
	return errors.Join(server, role, slots, publication, open, tables, rights, topics, clock)
}

// Every question has an answer on a standby, and whatever the session's settings
// are.
func TestDoctorOnAStandby(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	p.exec(`SELECT pg_create_physical_replication_slot('physical', true)`)
	standby := pgtest.Standby(t, p.server, nil)
	pool := p.connect(standby.URL("postgres") + "&default_transaction_isolation=serializable")
	d := postgres.NewDoctor(pool, "")
	within(t, func() error { // it may still be on its way to what is consistent
		f, err := d.Server(t.Context())
		if err == nil && !f.Standby {
			t.Fatalf("%+v", f)
		}
		return err
	})
	within(t, func() error { return everything(t, d) })
	if slots := mustAnswer[[]postgres.SlotFacts](t)(d.Slots(t.Context())); len(slots) > 0 && slots[0].Retained < -1 {
		t.Errorf("%+v", slots)
	}
	within(t, func() error { // the primary was restarted meanwhile, and with it its sessions
		f, err := p.Server(t.Context())
		if err == nil && f.Senders != 1 {
			err = fmt.Errorf("the standby is not among the %d connections that replicate", f.Senders)
		}
		return err
	})
}

// Names of the server's own that a schema in front has mean what they should.
func TestDoctorWithNamesOfOthers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	p.exec(`CREATE SCHEMA evil`)
	for _, f := range []string{`current_setting(text)`, `clock_timestamp()`, `pg_is_in_recovery()`, `set_config(text, text, boolean)`} {
		p.exec(`CREATE FUNCTION evil.` + f + ` RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE 'a function of others was called'; END $$`)
	}
	for _, v := range []string{"pg_class", "pg_stat_activity", "pg_replication_slots", "pg_publication", "pg_roles", "pg_database"} {
		p.exec(`CREATE VIEW evil.` + v + ` AS SELECT 1/0 AS oid`)
	}
	p.exec(`CREATE FUNCTION evil.eq(name, text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RAISE 'an operator of others was called'; END $$;
		CREATE OPERATOR evil.= (FUNCTION = evil.eq, LEFTARG = name, RIGHTARG = text)`)
	for _, path := range []string{"evil, pg_catalog", "evil", "postrider, evil, pg_catalog"} {
		for _, mode := range []string{"", "simple_protocol", "cache_describe"} {
			config := p.pool.Config()
			config.ConnConfig.RuntimeParams["search_path"] = path
			if mode == "simple_protocol" {
				config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
			} else if mode != "" {
				config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
			}
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			if err := everything(t, postgres.NewDoctor(pool, "")); err != nil {
				t.Errorf("search_path %s %s: %v", path, mode, err)
			}
			pool.Close()
		}
	}
}

// A table that somebody has locked keeps the doctor for seconds, and the other
// questions have answers.
func TestDoctorBesideALock(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	p.begin("postgres", "locks", `LOCK TABLE postrider.log_0 IN ACCESS EXCLUSIVE MODE`)
	begun := time.Now()
	_, err := p.Tables(t.Context())
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); !ok || pgErr.Code != "57014" || time.Since(begun) > 30*time.Second {
		t.Errorf("after %s: %v", time.Since(begun), err)
	}
	if open := mustAnswer[[]postgres.OpenTransaction](t)(p.Open(t.Context())); len(open) != 1 || open[0].Application != "locks" {
		t.Errorf("%+v", open)
	}
	if err := everything(t, p.Doctor); err == nil || strings.Count(err.Error(), "57014") != 2 {
		t.Errorf("more than the two that read the table have no answer: %v", err)
	}
}
