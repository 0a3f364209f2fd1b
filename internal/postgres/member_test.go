package postgres_test

import (
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
)

// Looking at the roster writes only what has to be written: relays do it all
// the time, and every write costs a transaction id.
func TestLookingSeldomWrites(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	look := func(owner string) storage.Roster {
		t.Helper()
		roster, err := postgres.Look(t.Context(), pool, "", storage.Member{Owner: owner, Routes: []string{"route"}}, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return roster
	}
	version := func() (xmin string) {
		t.Helper()
		if err := pool.QueryRow(t.Context(), `SELECT xmin::text FROM postrider.member WHERE owner = 'one'`).Scan(&xmin); err != nil {
			t.Fatal(err)
		}
		return xmin
	}
	look("one")
	first := version()
	for range 5 {
		look("one")
	}
	if again := version(); again != first {
		t.Errorf("the row was written again, by transaction %s after %s", again, first)
	}
	exec(t, pool, `UPDATE postrider.member SET expires = clock_timestamp() + interval '39 minutes'`)
	aged := version()
	look("one")
	if version() == aged {
		t.Error("a row with less than two thirds of its time left was not renewed")
	}
	exec(t, pool, `UPDATE postrider.member SET routes = '{}'`)
	if members := look("one").Members; len(members) != 1 || members[0].Owner != "one" {
		t.Errorf("on the roster are %+v", members)
	}
	members := look("two").Members
	if !slices.ContainsFunc(members, func(m storage.Member) bool { return m.Owner == "one" && len(m.Routes) == 1 }) {
		t.Errorf("routes that somebody changed were not restored: %+v", members)
	}
}

// Rows of relays that died go away in time.
func TestDeadMembersAreForgotten(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	exec(t, pool, `INSERT INTO postrider.member (owner, routes, expires)
		SELECT 'dead ' || i, '{}'::text[], clock_timestamp() - interval '61 seconds' FROM generate_series(1, 100) AS i
		UNION ALL SELECT 'just dead', '{}', clock_timestamp()`)
	roster, err := postgres.Look(t.Context(), pool, "", storage.Member{Owner: "alive"}, time.Minute)
	if err != nil || len(roster.Members) != 1 {
		t.Fatalf("%+v, %v", roster, err)
	}
	var left int
	if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM postrider.member`).Scan(&left); err != nil || left != 2 {
		t.Errorf("%d rows are left (%v), want the one that is alive and the one that was lately", left, err)
	}
}
