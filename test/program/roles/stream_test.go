package roles

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
)

// A relay's role does not suffice for the write-ahead log, and it says so; what the
// script says in a comment does, the publication made by a member of the owner.
func TestTheScriptSaysHowToStream(t *testing.T) {
	server := pgtest.Server(t) // of its own: the making of a slot waits for everybody's transactions
	opts := pgstore.Options{Schema: `Out "Box"`, Shards: 3}
	admin := login(t, server.URL("postgres"), "", "")
	if _, err := pgstore.Migrate(t.Context(), admin, opts); err != nil {
		t.Fatal(err)
	}
	script, err := pgstore.RolesScript(opts, pgstore.Roles{})
	if err != nil {
		t.Fatal(err)
	}
	run := func(pool *pgxpool.Pool, sql string) {
		t.Helper()
		if _, err := pool.Exec(t.Context(), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			t.Fatalf("%v in\n%s", err, sql)
		}
	}
	run(admin, script)
	run(admin, `CREATE ROLE relay LOGIN PASSWORD '`+password+`' IN ROLE postrider_relay`)
	run(admin, `CREATE ROLE dba LOGIN PASSWORD '`+password+`' IN ROLE postrider_owner; GRANT CREATE ON DATABASE postgres TO postrider_owner`)
	statement := map[string]string{}
	for line := range strings.Lines(script) {
		if sql, found := strings.CutPrefix(line, "--   "); found {
			statement[strings.Fields(sql)[0]] = sql
		}
	}
	pool := login(t, server.URL("postgres"), "relay", password)
	becomes(t, pool, opts.Schema, wal.Refused, "does not exist, and this role lacks the privilege to create it")
	run(login(t, server.URL("postgres"), "dba", password), statement["CREATE"])
	becomes(t, pool, opts.Schema, wal.Refused, "lacks the privilege to replicate")
	run(admin, statement["ALTER"])
	becomes(t, pool, opts.Schema, wal.Streaming, "")
}

// login connects as somebody; as who the URL says without a name.
func login(t *testing.T, url, user, password string) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	if user != "" {
		config.ConnConfig.User, config.ConnConfig.Password = user, password
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

// becomes runs a stream by the pool's role until it is in a state, for a reason.
func becomes(t *testing.T, pool *pgxpool.Pool, schema pgstore.Schema, state wal.State, reason string) {
	t.Helper()
	s, err := wal.New(wal.Config{Pool: pool, Conn: &pool.Config().ConnConfig.Config, Schema: schema})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	defer func() { stop(); running.Wait() }()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		st := s.Status()
		if st.State == state && strings.Contains(st.Reason, reason) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("it is %s (%s), want %s (%s)", st.State, st.Reason, state, reason)
		}
	}
}
