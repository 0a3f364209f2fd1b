package cli

import (
	"context"
	"database/sql"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// schedule commits a timer of topic orders, and returns its ID.
func (o idleOutbox) schedule(key, eventType string, in time.Duration) string {
	return o.scheduleOn("orders", key, eventType, in)
}

func (o idleOutbox) scheduleOn(topic, key, eventType string, in time.Duration) string {
	ctx := o.Context()
	timer := outbox.Timer{Latest: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC), Message: outbox.Message{
		ID: uuid.New(), Topic: topic, Key: key, Type: eventType, NotBefore: time.Now().Add(in), Payload: []byte("secret-of-" + key),
	}}
	address, err := url.Parse(o.db)
	o.check(err)
	switch address.Scheme {
	case "sqlite":
		db, err := sqlitestore.OpenDB(address.Path)
		o.check(err)
		o.scheduleSQL(db, sqlitestore.SQL{}, timer)
	case "mysql":
		c := mysql.NewConfig()
		c.Net, c.Addr, c.User, c.DBName = "tcp", address.Host, address.User.Username(), address.Path[1:]
		c.Passwd, _ = address.User.Password()
		o.scheduleSQL(mysqltest.Open(o, c), mysqlstore.SQL{}, timer)
	default:
		o.check(pgx.BeginFunc(ctx, connect(o.T, o.db), func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Schedule(ctx, tx, timer)
		}))
	}
	return timer.ID.String()
}

func (o idleOutbox) scheduleSQL(db *sql.DB, inserter outbox.Inserter[*sql.Tx], timer outbox.Timer) {
	defer db.Close()
	tx, err := db.BeginTx(o.Context(), nil)
	o.check(err)
	o.check(outbox.NewWriter(inserter).Schedule(o.Context(), tx, timer))
	o.check(tx.Commit())
}

// fire fires the one timer that is due.
func (o idleOutbox) fire() {
	ctx, cancel := context.WithCancel(o.Context())
	defer cancel()
	c, err := config.Load(config.Input{Database: true, Flags: map[string]string{"database": o.db, "source": "poll"}})
	o.check(err)
	db, err := databases.Open(ctx, c, database.Opening{})
	o.check(err)
	defer db.Close()
	store, err := db.Store(ctx, slog.New(slog.DiscardHandler))
	o.check(err)
	if pass, err := store.Timers().Fire(ctx); err != nil || pass.Fired != 1 {
		o.Fatalf("the pass is %+v, %v", pass, err)
	}
}

func (o idleOutbox) contains(out string, texts ...string) {
	o.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			o.Errorf("%q is missing in\n%s", text, out)
		}
	}
}

func TestOperatorsListDiscardAndEraseTimers(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 2)
		first, second := o.schedule("anna", "a", time.Hour), o.schedule("anna", "b", time.Hour)
		o.run(0, "list --key anna", "no messages match", "list --state timer --key=anna", "# 2 timers")
		o.run(1, "discard --key anna", "no messages match", "discard --state timer --key=anna", "# 2 timers: this cannot be undone")
		o.run(1, "discard "+first, "but a timer does")
		o.run(0, "list --state timer --payload SECRET --preview", first, second, "timer (due in 59m", "secret-of-anna")
		o.run(0, "show "+first, "timer", "(in 59m", "2200-01-01", "secret-of-anna")
		o.run(0, "show --json "+first, `"latest": "2200-01-01`)
		_, page, _ := postrider("", "list", "--state", "timer", "--limit", "1", "--db", db)
		_, after, _ := strings.Cut(page, "--after")
		o.run(0, "list --state timer --limit 1 --after "+strings.Fields(strings.TrimPrefix(after, "="))[0], second)
		o.run(2, "list --state timer --route orders", "a timer has no route")
		o.run(2, "retry --state timer --key anna", "retry does not work on timers")

		o.run(0, "discard --state timer --key anna --dry-run", "would change 2 timers", "cannot be undone")
		o.run(2, "discard --state timer --key anna", "this would discard 2 timers")
		out := o.atTerminal("discard --state timer --key anna --note asked-by-anna", "y", func() { o.schedule("anna", "b", time.Hour) })
		o.contains(out, "This cannot be undone", "discard 2 timers? [y/N]", "replaced or cancelled", "changed 1 timer, 1 skipped (audit entry 1)")
		o.run(0, "audit", "asked-by-anna")

		o.run(0, "erase --key anna --state sent --yes", "leaves out 1 matching timer")
		due := o.schedule("anna", "c", -time.Minute)
		o.run(0, "erase --key-prefix an --dry-run", "would erase 2 timers")
		o.run(0, "erase --key anna --dry-run --json", `"matched": 0`, `"timers_matched": 2`)
		out = o.atTerminal("erase --key anna", "y", func() { o.fire(); o.schedule("anna", "b", time.Hour) })
		o.contains(out, "erase 2 timers permanently", "erased 1 message and 1 timer")
		o.run(0, "show "+due, "payload, 0 bytes")
		o.run(0, "list --state timer", "no timers match")

		o.run(0, "discard --state timer --note asked-by-ben "+o.schedule("ben", "a", time.Hour), "changed 1 timer")
		o.run(0, "erase --yes "+o.schedule("ben", "a", time.Hour), "erased 1 timer", "lose their filter and note")
		o.schedule("carl", "a", time.Hour)
		o.run(0, "erase --state timer --topic orders --yes --json", `"erased": 0`, `"timers_erased": 1`)
		if audit := must(t, "", "audit", "--json", "--db", db); strings.Contains(audit, "anna") || strings.Contains(audit, "ben\"") {
			t.Errorf("the audit still has a name: %s", audit)
		}
	})
}

func TestEraseWithoutPrivilegesOnTimersChangesNothing(t *testing.T) {
	testsize.Slow(t)
	db, as := withRoles(t)
	owner, operator := idleOutbox{t, db, 2}, idleOutbox{t, as("operator"), 2}
	id := owner.schedule("anna", "a", time.Hour)
	owner.fill([]outbox.Message{{Topic: "orders", Key: "anna"}})
	_, role, _ := strings.Cut(operator.db, "role=")
	owner.schedule("anna", "b", time.Hour)
	owner.run(0, "discard --state timer --note asked-by-anna --yes --key anna --type b", "changed 1 timer")
	for _, privilege := range []string{"DELETE", "ALL"} {
		exec(t, connect(t, db), "REVOKE "+privilege+" ON postrider.timer FROM "+strings.TrimSuffix(role, "operator")+"viewer, "+role)
		operator.run(1, "erase --key anna --yes", "no privileges on the table of timers", "migrate print --roles")
		owner.run(0, "audit", "asked-by-anna")
		if audit := must(t, "", "audit", "--db", db); strings.Contains(audit, "erase") {
			t.Errorf("without %s, something was erased: %s", privilege, audit)
		}
	}
	operator.run(1, "erase --key anna --dry-run", "migrate print --roles")
	operator.run(0, "erase --key ben --state sent --yes", "no messages match")
	operator.run(1, "erase --key anna --state timer --yes", "migrate print --roles")
	operator.run(1, "list --state timer", "no privileges on the table of timers", "migrate print --roles")
	operator.run(1, "show "+id, "timers were not checked")
	if out := must(t, "", "list", "--key", "ben", "--db", operator.db); out != "no messages match\n" {
		t.Errorf("a list of messages says %q", out)
	}

	script := must(t, "", "migrate", "print", "--roles", "--shards", "2", "--db", db)
	exec(t, connect(t, db), strings.ReplaceAll(script, "postrider_", strings.TrimSuffix(role, "operator")))
	operator.run(0, "erase --key anna --yes", "erased 1 message and 1 timer", "lose their filter and note")
}

func TestListAndShowMarkAnOverdueTimer(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	layout, timer := admin.Layout{Now: now}, admin.Standing{State: admin.Timer, DueAt: now.Add(-5 * time.Minute)}
	// The second timer was scheduled just now, for a time in the past.
	for scheduled, want := range map[time.Time]int{now.Add(-time.Hour): 3, now: 0} {
		var out strings.Builder
		table, m := newTable(&out), admin.Item{CreatedAt: scheduled, Standing: timer}
		table.row(messageCells(&m, layout, false)...)
		table.row(messageCells(&m, layout, true)...)
		addTimerRows(table, &admin.Detail{Message: outbox.Message{CreatedAt: scheduled}, Timer: &timer}, layout)
		if err := table.flush(); err != nil || strings.Count(out.String(), "overdue by 5m") != want {
			t.Errorf("want %d marks: %v\n%s", want, err, &out)
		}
	}
}
