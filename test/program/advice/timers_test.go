package advice_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// timers returns the waiting timers as "timer:key:type".
func (f *fixture) timers() states {
	f.Helper()
	page, err := f.admin.List(f.Context(), admin.Query{Filter: admin.Filter{States: []outbox.State{admin.Timer}}, Limit: admin.MaxLimit})
	f.must(err)
	all := states{}
	for _, m := range page.Messages {
		all["timer:"+m.Key+":"+m.Type] = m.State
	}
	return all
}

// scheduleTimers adds a due timer, and two for later: one with its key, and one for the bystander.
func scheduleTimers(f *fixture) {
	f.exec(`SELECT postrider.schedule(topic => 'orders', payload => '{}', key => key, type => type, not_before => now() + wait)
		FROM (VALUES ('it''s 4711', 'first', interval '0'), ('it''s 4711', 'second', '1 day'), ('bystander', 'first', '1 day')) AS t (key, type, wait)`)
}

func timerIncidents() []incident {
	const list = "list --state timer --key"
	overdue := problem{kind: admin.KindTimersOverdue}
	fires := fix{changes: states{"timer:it's 4711:first": gone, bystander + "/it's 4711": sent}}
	return []incident{
		{
			name: "timer, broken", open: onPostgres, problem: problem{kind: admin.KindTimersBroken},
			stage: func(f *fixture) {
				f.exec(`ALTER TABLE postrider.log_0 ADD CONSTRAINT no_orders CHECK (topic <> 'orders')`)
				scheduleTimers(f)
			},
			shows: map[string][]string{list: {"4711", "no_orders"}},
			fixes: map[string]fix{"discard --state timer --key": {changes: states{"timer:it's 4711:first": gone}}},
		},
		{
			name: "timer, locked", open: onPostgres, problem: overdue, stage: lockTimer(cancelTimer),
			shows: map[string][]string{list: {"4711"}}, fixes: map[string]fix{terminate: fires},
		},
		{
			name: "timer, locked in a savepoint", open: onPostgres, problem: overdue,
			stage: lockTimer(`SAVEPOINT nested; ` + cancelTimer + `; RELEASE nested`),
			fixes: map[string]fix{terminate: fires},
		},
		{
			name: "timer, locked on MySQL", open: onMySQL, problem: overdue, stage: lockMySQLTimer,
			fixes: map[string]fix{"KILL": fires, "CALL mysql.rds_kill": {before: likeRDS, changes: fires.changes}},
		},
	}
}

const (
	cancelTimer      = `SELECT postrider.cancel('orders', 'it''s 4711', 'first')`
	cancelOtherTimer = `SELECT postrider.cancel('orders', 'bystander', 'first')`
)

func scheduleOverdueTimer(f *fixture) {
	scheduleTimers(f)
	f.exec(`UPDATE postrider.timer SET created_at = created_at - interval '1 hour', not_before = not_before - interval '1 hour'`)
}

// lockTimer runs the statement in an open transaction, while a timer is overdue. The bystander's older
// transaction has changed another timer, unless a savepoint hides which of the two has the lock.
func lockTimer(statement string) func(*fixture) {
	return func(f *fixture) {
		f.stop(bystander)
		scheduleOverdueTimer(f)
		harmless := cancelOtherTimer
		if statement != cancelTimer {
			harmless = `SELECT pg_current_xact_id()`
		}
		_, err := f.session.Exec(harmless)
		f.must(err)
		f.begin(statement)
		f.serve(bystander, bystander, "orders")
	}
}

func lockMySQLTimer(f *fixture) {
	f.stop(bystander)
	f.exec(`INSERT INTO postrider_timer (message_key, topic, type, payload, not_before, created_at)
		VALUES ('it''s 4711', 'orders', 'first', '{}', utc_timestamp() - INTERVAL 1 HOUR, utc_timestamp() - INTERVAL 1 HOUR)`)
	f.begin(`DELETE FROM postrider_timer WHERE message_key = 'it''s 4711' AND topic = 'orders' AND type = 'first'`)
	f.serve(bystander, bystander, "orders")
}

func TestDoctorOffersToEndOnlyTheHolderOfATimer(t *testing.T) {
	f := onPostgres(t)
	var harmless string
	f.must(f.session.QueryRow(`SELECT 'pid ' || pg_backend_pid() || ','`).Scan(&harmless))
	lockTimer(cancelTimer)(f)
	f.eventually("the relay fires timers", func() error {
		return programs.Unless(f.status().Relays[0].Timers == timers.ReportFiring, "it has not reported that")
	})
	for _, limit := range []string{"1h", "1ms"} {
		_, out := f.postrider("doctor", "--max-transaction", limit)
		approves := regexp.MustCompile(`(?m)^ok +transactions .* in this database`).MatchString(out)
		if approves || strings.Contains(out, harmless) || !strings.Contains(out, "pg_terminate_backend(pid) FROM pg_locks") {
			t.Errorf("with a limit of %s, and the harmless %s\n%s", limit, harmless, out)
		}
	}
}

// A rollback leaves its transaction's id in the row.
func TestNoSessionIsBlamedForALockThatHasEnded(t *testing.T) {
	f := onPostgres(t)
	scheduleOverdueTimer(f)
	_, err := f.session.Exec(cancelOtherTimer)
	f.must(err)
	f.must(f.begin(cancelTimer).Rollback())
	if s := f.status(); s.Timers.Overdue != 1 || len(s.Found) > 0 {
		t.Errorf("%+v, with %+v", s.Timers, s.Found)
	}
}
