package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// patient is a server of the test's own with the outbox in it.
type patient struct {
	*testing.T
	server *pgserver.Server
	pool   *pgxpool.Pool
	*postgres.Doctor
}

func newPatient(t *testing.T, settings ...string) *patient {
	t.Helper()
	server := pgtest.Server(t, settings...)
	p := &patient{T: t, server: server}
	p.pool = p.connect(server.URL("postgres"))
	if _, err := postgres.Migrate(t.Context(), p.pool, postgres.Options{Shards: 2}); err != nil {
		t.Fatal(err)
	}
	p.Doctor = postgres.NewDoctor(p.pool, "")
	return p
}

func (p *patient) connect(url string) *pgxpool.Pool {
	p.Helper()
	pool, err := pgxpool.New(p.Context(), url)
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(pool.Close)
	return pool
}

func (p *patient) exec(sql string) {
	p.Helper()
	exec(p, p.pool, sql, pgx.QueryExecModeSimpleProtocol)
}

// as is a Doctor of another role, which is made.
func (p *patient) as(role, attributes string) *postgres.Doctor {
	p.Helper()
	p.exec(`CREATE ROLE ` + role + ` LOGIN PASSWORD 'x' ` + attributes)
	config := p.pool.Config()
	config.ConnConfig.User, config.ConnConfig.Password = role, "x"
	pool, err := pgxpool.NewWithConfig(p.Context(), config)
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(pool.Close)
	return postgres.NewDoctor(pool, "")
}

func TestDoctorServer(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	ask := func() postgres.ServerFacts { return mustAnswer[postgres.ServerFacts](t)(p.Server(t.Context())) }
	f := ask()
	if f.Number < 140000 || !strings.HasPrefix(f.Version, fmt.Sprint(f.Number/10000)) || f.Database != "postgres" || f.Standby || f.Managed != "" ||
		f.WALLevel != "logical" || f.MaxSlots != 10 || f.MaxSenders != 10 || f.Senders != 0 || f.SynchronousStandbys != "" || f.SynchronousCommit != "on" ||
		len(f.Unsafe) > 0 || !f.Autovacuum || f.FreezeMaxAge != 200_000_000 || f.FailsafeAge != 1_600_000_000 || f.OldestDatabase == "" || f.OldestAge <= 0 {
		t.Errorf("a sound one: %+v", f)
	}
	for role, managed := range map[string]string{"rds_superuser": postgres.ManagedRDS, "cloudsqlsuperuser": postgres.ManagedCloudSQL, "azure_pg_admin": postgres.ManagedAzure} {
		p.exec(`CREATE ROLE ` + role)
		if f := ask(); f.Managed != managed {
			t.Errorf("with a role %s it is %q", role, f.Managed)
		}
		p.exec(`DROP ROLE ` + role)
	}
	for _, set := range []string{"synchronous_standby_names = 'absent'", "synchronous_commit = off", "fsync = off", "full_page_writes = off", "track_counts = off"} {
		p.exec(`ALTER SYSTEM SET ` + set)
	}
	p.exec(`SELECT pg_reload_conf()`)
	within(t, func() error {
		want := postgres.ServerFacts{SynchronousStandbys: "absent", SynchronousCommit: "off", Unsafe: []string{"fsync", "full_page_writes"}}
		f := ask()
		if got := (postgres.ServerFacts{SynchronousStandbys: f.SynchronousStandbys, SynchronousCommit: f.SynchronousCommit, Unsafe: f.Unsafe, Autovacuum: f.Autovacuum}); !cmp.Equal(got, want) {
			return fmt.Errorf("%+v", f)
		}
		return nil
	})
	// This is how Neon runs.
	p.exec(`SET synchronous_commit = off; CREATE ROLE neon_superuser`)
	p.exec(`ALTER SYSTEM SET synchronous_standby_names = 'walproposer'`)
	p.exec(`SELECT pg_reload_conf()`)
	within(t, func() error {
		if f := ask(); len(f.Unsafe) > 0 {
			return fmt.Errorf("unsafe on Neon: %v", f.Unsafe)
		}
		return nil
	})
}

// within waits until check returns nil.
func within(t testing.TB, check func() error) {
	t.Helper()
	err := check()
	for end := time.Now().Add(time.Minute); err != nil; err = check() {
		if time.Now().After(end) {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestDoctorClock(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	ahead, within, err := p.Clock(t.Context())
	if err != nil || ahead.Abs() > within+10*time.Millisecond || within <= 0 || within > 5*time.Second {
		t.Errorf("on one machine: %s ahead, within %s, %v", ahead, within, err)
	}
}

func TestDoctorRole(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	role := func(d *postgres.Doctor) postgres.RoleFacts {
		return mustAnswer[postgres.RoleFacts](t)(d.Role(t.Context()))
	}
	if f := role(p.Doctor); f.Name != "postgres" || !f.Superuser || !f.Replication || !f.ReadsStatistics || f.ReadOnly || len(f.LosesCommits) > 0 {
		t.Errorf("a superuser: %+v", f)
	}
	weak := p.as("weak", "")
	if f := role(weak); f.Name != "weak" || f.Login != "weak" || f.Superuser || f.Replication || f.ReplicationBy != "" || f.ReadsStatistics || f.ReadOnly {
		t.Errorf("a role without rights: %+v", f)
	}
	for _, grant := range []struct{ by, sql, undo string }{
		{"", `ALTER ROLE weak REPLICATION`, `ALTER ROLE weak NOREPLICATION`},
		{"rds_replication", `CREATE ROLE rds_replication; GRANT rds_replication TO weak`, `DROP ROLE rds_replication`},
	} {
		p.exec(grant.sql)
		if f := role(weak); !f.Replication || f.ReplicationBy != grant.by {
			t.Errorf("after %s: %+v", grant.sql, f)
		}
		p.exec(grant.undo)
	}
	p.exec(`GRANT pg_read_all_stats TO weak`)
	p.exec(`ALTER ROLE weak SET synchronous_commit = off; ALTER DATABASE postgres SET synchronous_commit = false; ALTER ROLE weak IN DATABASE template1 SET synchronous_commit = off;
		CREATE ROLE "Odd ""one"; ALTER ROLE "Odd ""one" IN DATABASE postgres SET synchronous_commit = off; ALTER ROLE postgres SET synchronous_commit = local; ALTER ROLE weak SET default_transaction_read_only = on`)
	fresh := p.as("other", "")
	f := role(fresh)
	if want := []string{`DATABASE postgres`, `ROLE "Odd ""one" IN DATABASE postgres`, `ROLE weak`}; !cmp.Equal(f.LosesCommits, want) {
		t.Errorf("commits are lost by %q, want %q", f.LosesCommits, want)
	}
	config := p.pool.Config()
	config.ConnConfig.User, config.ConnConfig.Password = "weak", "x"
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	if f := role(postgres.NewDoctor(pool, "")); !f.ReadOnly || !f.ReadsStatistics {
		t.Errorf("%+v", f)
	}
}

func TestDoctorSlots(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t, "max_slot_wal_keep_size=64MB")
	slots := func() map[string]postgres.SlotFacts {
		t.Helper()
		all := map[string]postgres.SlotFacts{}
		for _, s := range mustAnswer[[]postgres.SlotFacts](t)(p.Slots(t.Context())) {
			all[s.Name] = s
		}
		return all
	}
	if all := slots(); len(all) != 0 {
		t.Errorf("%+v", all)
	}
	p.exec(`SELECT pg_create_physical_replication_slot('idle'), pg_create_physical_replication_slot('physical', true)`)
	p.exec(`SELECT pg_create_logical_replication_slot('logical', 'pgoutput')`)
	all := slots()
	if s := all["idle"]; s.Plugin != "" || s.Database != "" || s.PID != 0 || s.Retained != -1 {
		t.Errorf("a slot that keeps nothing: %+v", s)
	}
	if s := all["logical"]; s.Plugin != "pgoutput" || s.Database != "postgres" || s.Temporary || s.Status != "reserved" || s.Retained < 0 || s.Retained > 1<<20 {
		t.Errorf("a logical slot: %+v", s)
	}
	if version := mustAnswer[postgres.ServerFacts](t)(p.Server(t.Context())); version.Number >= 170000 && all["logical"].Since.IsZero() {
		t.Errorf("it is not told since when nobody reads: %+v", all["logical"])
	}
	for range 2 {
		p.exec(`SELECT pg_logical_emit_message(false, '', 'x'); SELECT pg_switch_wal()`)
	}
	for _, name := range []string{"logical", "physical"} {
		if s := slots()[name]; s.Retained < 1<<24 || s.Retained > 1<<26 {
			t.Errorf("after 16 MiB: %+v", s)
		}
	}
	reader := p.replicate("logical")
	within(t, func() error {
		if s := slots()["logical"]; s.PID == 0 || !s.Since.IsZero() {
			return fmt.Errorf("somebody reads from it: %+v", s)
		}
		return nil
	})
	if f := mustAnswer[postgres.ServerFacts](t)(p.Server(t.Context())); f.Senders != 1 {
		t.Errorf("%d connections replicate", f.Senders)
	}
	_ = reader.Close(t.Context())
	for range 8 {
		p.exec(`SELECT pg_logical_emit_message(false, '', 'x'); SELECT pg_switch_wal()`)
	}
	p.exec(`CHECKPOINT`)
	within(t, func() error {
		if s := slots()["physical"]; s.Status != "lost" || s.Retained != -1 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

// replicate reads from a slot, slowly.
func (p *patient) replicate(slot string) *pgconn.PgConn {
	p.Helper()
	p.exec(`CREATE PUBLICATION p`)
	conn, err := pgconn.Connect(p.Context(), p.server.URL("postgres")+"&replication=database")
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { _ = conn.Close(context.WithoutCancel(p.Context())) })
	conn.Frontend().SendQuery(&pgproto3.Query{String: `START_REPLICATION SLOT ` + slot + ` LOGICAL 0/0 (proto_version '1', publication_names 'p')`})
	if err := conn.Frontend().Flush(); err != nil {
		p.Fatal(err)
	}
	return conn
}

func TestDoctorPublication(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := newPatient(t)
	ask := func(d *postgres.Doctor) postgres.PublicationFacts {
		t.Helper()
		return mustAnswer[postgres.PublicationFacts](t)(d.Publication(t.Context(), `a "name"`, 2))
	}
	weak := p.as("weak", "")
	p.exec(`ALTER TABLE postrider.log_1 ADD added text`)
	const both = `"postrider"."log_0", "postrider"."log_1"`
	if f := ask(p.Doctor); f.Exists || !f.May || f.Mend != `CREATE PUBLICATION "a ""name""" FOR TABLE `+both+` WITH (publish = 'insert')` {
		t.Errorf("there is none: %+v", f)
	}
	if f := ask(weak); f.Exists || f.May {
		t.Errorf("there is none, for a role without rights: %+v", f)
	}
	is15 := mustAnswer[postgres.ServerFacts](t)(p.Server(t.Context())).Number >= 150000
	for _, c := range []struct {
		make            string
		old             bool // PostgreSQL 14 has it, too
		lacks, filtered []string
		inserts         bool
	}{
		{`FOR TABLE postrider.log_0 WITH (publish = 'insert')`, true, []string{"log_1"}, nil, true},
		{`FOR TABLE postrider.log_0, postrider.log_1 WITH (publish = 'update, delete')`, true, nil, nil, false},
		{`WITH (publish = 'update')`, true, []string{"log_0", "log_1"}, nil, false},
		{`FOR TABLE postrider.log_0, postrider.log_1 WHERE (seq > 7)`, false, nil, []string{"log_1"}, true},
		{`FOR TABLE postrider.log_0 (seq, id), postrider.log_1`, false, nil, []string{"log_0"}, true},
		{`FOR TABLE postrider.log_0, postrider.log_1 (seq, topic, id, key, type, content_type, added, payload, created_at, not_before, expires, xid)`, false, nil, []string{"log_1"}, true},
	} {
		if !c.old && !is15 {
			continue
		}
		p.exec(`CREATE PUBLICATION "a ""name""" ` + c.make)
		f := ask(p.Doctor)
		if !f.Exists || f.Inserts != c.inserts || !f.May || f.Mend == "" || !slices.Equal(f.Lacks, c.lacks) || !slices.Equal(f.Filtered, c.filtered) {
			t.Errorf("%s: %+v", c.make, f)
		}
		if f := ask(weak); f.May {
			t.Errorf("a role without rights may change it: %+v", f)
		}
		p.exec(f.Mend)
		if f := ask(p.Doctor); f.Mend != "" || !f.Inserts || f.Lacks != nil || f.Filtered != nil {
			t.Errorf("%s, mended: %+v", c.make, f)
		}
		p.exec(`DROP PUBLICATION "a ""name"""`)
	}
	p.exec(`CREATE PUBLICATION "a ""name""" FOR ALL TABLES`)
	if f := ask(weak); f.Mend != "" {
		t.Errorf("of all tables: %+v", f)
	}
}
