package compat

import (
	"database/sql"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// With the released grants, waiting timers can be cancelled and replaced, and the due ones fire.
// testdata/make/a1081b10.go describes them.
func TestReleasedTimers(t *testing.T) {
	sampleSince(t, fifth, func(t *testing.T, version, kind string) {
		_, as := migratedWithRoles(t, version, kind)
		ctx := t.Context()
		writer, handle := openWriter(t, as("writer"))
		cancel := func(key string, want bool) {
			t.Helper()
			var waiting bool
			err := sqltx.InTx(ctx, handle, func(tx *sql.Tx) (err error) {
				waiting, err = writer.Cancel(ctx, tx, "reminders", key, "remind")
				return err
			})
			if err != nil || waiting != want {
				t.Fatalf("cancel %s: %t, want %t; %v", key, waiting, want, err)
			}
		}
		cancel("due-too", true)
		replacement := outbox.Timer{Message: outbox.Message{
			Topic: "reminders", Key: "far-too", Type: "remind", NotBefore: time.Now().Add(-time.Hour),
			Payload: []byte("replaced"), Headers: map[string]string{"trace": "new"},
		}}
		if err := sqltx.InTx(ctx, handle, func(tx *sql.Tx) error { return writer.Schedule(ctx, tx, replacement) }); err != nil {
			t.Fatal(err)
		}

		broker := serve(t, as("relay"), "reminders")
		programs.Eventually(t, "the due timers fire", nil, func() error {
			var got []string
			for _, m := range broker.Messages("reminders") {
				got = append(got, strings.Join([]string{m.Key, m.Type, string(m.Payload), m.Headers["trace"]}, " "))
			}
			slices.Sort(got)
			want := []string{"due remind stored abc", "far-too remind replaced new", "limited remind stored abc"}
			return programs.Unless(slices.Equal(got, want), "%q have come, want %q", got, want)
		})
		var waiting admin.Page
		if err := json.Unmarshal([]byte(succeed(t, as("viewer"), "list", "--json", "--state", "timer")), &waiting); err != nil {
			t.Fatal(err)
		}
		if len(waiting.Messages) != 1 || waiting.Messages[0].Key != "far" {
			t.Errorf("want only the timer far to wait, got %+v", waiting.Messages)
		}
		cancel("due", false)
		cancel("far", true)
	}, anyStore("mysql")...)
}

// openWriter returns the writer for a database of any kind, and a handle that can write beside a relay.
func openWriter(t *testing.T, db string) (*outbox.Writer[*sql.Tx], *sql.DB) {
	t.Helper()
	switch {
	case mysqlurl.Is(db):
		return outbox.NewWriter(mysqlstore.SQL{}), connect(t, db)
	case strings.HasPrefix(db, "sqlite:"):
		return outbox.NewWriter(sqlitestore.SQL{}), connect(t, db+"?_pragma=busy_timeout(60000)&_txlock=immediate")
	}
	return outbox.NewWriter(pgstore.SQL{}), connect(t, db)
}
