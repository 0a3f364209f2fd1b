package compat

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// A worker of 0.6.0 has stopped and left two calls behind, of which one has committed. Their messages are
// parked for a century, so they return only if the migration makes them due.
// testdata/make/27ac0fd6.go describes them. TestTheMigrationChangesOnlyLeftCalls runs on each store.
func TestReleasedLeftCalls(t *testing.T) {
	only(t, sixth, func(t *testing.T, version, kind string) {
		finishJobs(t, version, kind, []string{"committed 1 0"}, []string{
			"committed 1 0", "committed 2 1", "committed 3 2", "unfinished 1 0", "unfinished 2 1", "unfinished 3 2",
		})
	}, anyStore("sqlite")...)
}

// The rows of 0.7.0 include leased calls. Some others get the text of 0.6.0, and only one of them may change.
// The migration waits for no other route's cursor.
func TestTheMigrationChangesOnlyLeftCalls(t *testing.T) {
	only(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		tables, due, later, atOnce := "postrider_", "due", "9000000000000000", "0"
		join := "INSERT INTO postrider_member (owner, routes, joined, expires) VALUES ('killed', '[]', 0, " + later + ")"
		if kind == "postgres" {
			tables, due, later, atOnce = "postrider.", "due_at", "'2200-01-01'", "'-infinity'"
			join = "INSERT INTO postrider.member (owner, routes, expires) VALUES ('killed', '{}', " + later + ")"
		}
		parked := tables + "parked"
		column(t, handle, join)
		column(t, handle, "UPDATE "+parked+" SET "+due+" = "+later+" WHERE state = 'pending'")
		mark := func(relay, state, set string) (row string) {
			row = column(t, handle, "SELECT arrival FROM "+parked+" WHERE route <> 'jobs' AND state = '"+state+"' AND error NOT LIKE 'its %'")[0]
			text := fmt.Sprintf("%s%q stopped, in the call that began with message %s", unleasedCall, relay, uuid.Nil)
			column(t, handle, "UPDATE "+parked+" SET error = '"+text+"'"+set+" WHERE arrival = "+row)
			return row
		}
		pending := ", state = 'pending', " + due + " = " + later
		mark("gone", "failed", "")
		mark("gone", "discarded", "")
		left := mark("killed", "scheduled", pending) // its entry on the roster has not expired yet

		others := "SELECT arrival, route, seq, state, closes, attempts, error, changed_at, " + due + " FROM " + parked + " WHERE arrival <> " + left
		itself := "SELECT state, attempts, error, closes FROM " + parked + " WHERE arrival = " + left
		othersBefore, itselfBefore := column(t, handle, others), column(t, handle, itself)
		if !slices.ContainsFunc(othersBefore, func(row string) bool { return strings.Contains(row, "its shard was released during its call") }) {
			t.Fatal("there is no leased call")
		}
		if kind != "sqlite" { // a relay of another route is in the middle of a transaction
			tx, err := handle.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
			if err != nil {
				t.Fatal(err)
			}
			defer tx.Rollback()
			if _, err := tx.ExecContext(t.Context(), "SELECT 1 FROM "+tables+"cursor WHERE route = 'jobs' FOR UPDATE"); err != nil {
				t.Fatal(err)
			}
		}
		succeed(t, db, "migrate", "up", "--timeout", "30s")
		expectColumn(t, handle, others, othersBefore...)
		expectColumn(t, handle, itself+" AND "+due+" = "+atOnce, itselfBefore...)
	}, allDialects...)
}

// A released worker has crashed while its left calls held leases on their rows. No call that has committed takes
// effect again, and the discarded one does not start. testdata/make/4ca8aa51.go describes them.
func TestReleasedLeasedCalls(t *testing.T) {
	latestSince(t, seventh, func(t *testing.T, version, kind string) {
		finishJobs(t, version, kind, []string{"committed 1 0", "unrecorded 1 0"}, []string{
			"committed 1 0", "committed 2 1", "committed 3 2", "discarded 2 0", "discarded 3 1",
			"unfinished 1 0", "unfinished 2 1", "unfinished 3 2", "unrecorded 1 0", "unrecorded 2 1", "unrecorded 3 2",
		})
	}, allDialects...)
}

// finishJobs handles the stored messages of the route jobs with the released grants. An effect has its key, its
// payload, and the number of its key's earlier effects.
func finishJobs(t *testing.T, version, kind string, effectsBefore, effectsAfter []string) {
	db, as := migratedWithRoles(t, version, kind)
	_, handle := openWriter(t, db)
	const effectsSQL = `SELECT job, n, earlier FROM job_effects`
	expectColumn(t, handle, effectsSQL, effectsBefore...)

	serveJobs(t, openStore(t, as("relay")), kind, handle)
	awaitStates(t, openAdmin(t, as("viewer")), admin.Filter{Route: "jobs", States: []outbox.State{"sent"}}, states{"sent": len(effectsAfter)})
	expectColumn(t, handle, effectsSQL, effectsAfter...)
}

// serveJobs runs the handler of the route jobs until the test ends. It records each effect with the number of
// its key's earlier ones.
func serveJobs(t *testing.T, store relay.Store, kind string, handle *sql.DB) {
	t.Helper()
	handler := inbox.New(inboxStore(kind, handle), "jobs", inbox.Options{}).Publisher(func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		var earlier int
		if err := tx.QueryRowContext(ctx, fmt.Sprintf(`SELECT count(*) FROM job_effects WHERE job = '%s'`, m.Key)).Scan(&earlier); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO job_effects VALUES ('%s', %s, %d)`, m.Key, m.Payload, earlier))
		return err
	})
	r, err := relay.New(relay.Config{
		Store: store, Logger: slog.New(slog.DiscardHandler), Retention: relay.Retention{Sent: relay.Keep, Failed: relay.Keep},
		Lease:  3 * time.Second, // the unfinished call's key waits for one
		Routes: []relay.Route{{Name: "jobs", Topics: []string{"jobs"}, Publisher: handler}},
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- r.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func inboxStore(kind string, handle *sql.DB) inbox.Store[*sql.Tx] {
	return map[string]inbox.Store[*sql.Tx]{
		"postgres": pgstore.SQLInbox{DB: handle}, "sqlite": sqlitestore.Inbox{DB: handle}, "mysql": mysqlstore.Inbox{DB: handle},
	}[dialect(kind)]
}

// unleasedCall begins the error of a message in a call that 0.6.0 has left behind.
const unleasedCall = "its handler was still running when relay "
