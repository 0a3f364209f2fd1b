package pooler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

func (p *post) expectWake(level, want string, args ...string) (mend []string) {
	p.t.Helper()
	texts, mend := p.doctor("wake", level, args...)
	if len(texts) != 1 || !strings.Contains(texts[0], want) {
		p.t.Fatalf("doctor says %q, want %q", texts, want)
	}
	return mend
}

// The pooler has one session, so a LISTEN would stay where the test finds it.
func TestARelayLeavesNoListenerInAPooler(t *testing.T) {
	t.Parallel()
	direct, owner := database(t)
	b := pgbouncer.New(t, direct, "default_pool_size=1")
	p := newPost(t, direct, owner, "postrider")
	p.db = b.URL()
	r := p.relay()
	p.enqueue(1)
	p.arrive()
	time.Sleep(3 * time.Second) // the relay tries to listen after 1.6 s
	p.expectWake("ok", "a pooler or proxy")
	var listens bool
	err := connect(t, p.db).QueryRow(t.Context(), `SELECT EXISTS (SELECT pg_listening_channels())`, pgx.QueryExecModeSimpleProtocol).Scan(&listens)
	if listens || err != nil {
		t.Errorf("the pooler's session listens: %v, %v", listens, err)
	}
	p.enqueue(1)
	p.arrive()
	r.Stop()
}

// The program's default for max_poll_interval lets it sleep, and producers need no session of their own.
func TestAProducerBehindAPoolerWakesTheProgram(t *testing.T) {
	t.Parallel()
	direct, owner := database(t)
	p := newPost(t, direct, connect(t, pgbouncer.New(t, direct).URL("default_query_exec_mode=cache_describe")), "postrider")
	p.expectWake("ok", "notifications wake a sleeping relay")
	p.lease = "9s"
	r := p.relay("--limits-connections", "4")
	programs.Eventually(t, "the relay sleeps", nil, func() error {
		var asleep bool
		err := owner.QueryRow(t.Context(), `SELECT coalesce(max(query_start) < now() - interval '600 ms', false) FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = 'postrider' HAVING bool_or(query LIKE '%LISTEN%')`).Scan(&asleep)
		if err != nil || !asleep {
			return fmt.Errorf("it has polled recently: %v", err)
		}
		return nil
	})
	p.enqueue(20)
	p.arrive()
	r.Stop()
}

func TestDoctorSaysWhyNothingWakesARelay(t *testing.T) {
	t.Parallel()
	direct, owner := database(t)
	p := newPost(t, direct, owner, "postrider")
	run := func(sql string) {
		t.Helper()
		if _, err := owner.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	p.expectWake("ok", "limits.connections is below 4", "--limits-connections", "3")
	run(`REVOKE ALL ON postrider.wake_budget FROM PUBLIC`)
	mend := p.expectWake("warning", "revoked")
	run(mend[len(mend)-1])
	p.expectWake("ok", "notifications wake a sleeping relay")

	// A superuser keeps every privilege, so another role must own the trigger's function.
	run(`REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC`)
	role(t, owner, "NOLOGIN", `ALTER FUNCTION postrider.commit_trigger OWNER TO {role}`)
	p.expectWake("ok", "may not call pg_notify")
	run(`ALTER FUNCTION postrider.commit_trigger OWNER TO CURRENT_USER`)

	run(`ALTER TABLE postrider.log_1 DISABLE TRIGGER commit_order`)
	p.expectWake("ok", "lacks the trigger commit_order")
}
