package mysqlstore_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestStartNowSkipsOnlyForANewRoute(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		login, operator := s.as("relay").config, admin.New(openStore(s, s.as("operator").config).Admin())
		check := func(route string, wantSkipped int, end func(route string)) {
			for _, restart := range []bool{false, true} {
				claim := storage.Claim{Route: fmt.Sprint(route, "-", restart), Owner: "test", TTL: time.Hour, Topics: []string{"**"}, Start: storage.StartNow}
				position := func() (pos int) {
					s.must(s.db.QueryRow("SELECT pos FROM postrider_cursor WHERE route = ?", claim.Route).Scan(&pos))
					return pos
				}
				store := openStore(s, login)
				lease, err := store.Acquire(s.ctx, claim)
				s.must(err)
				started := position()
				s.must(s.commit(outbox.Message{Topic: "unsent"}))
				end(claim.Route)
				s.must(lease.Close(s.ctx))
				if restart {
					store = openStore(s, login)
				}
				_, err = store.Acquire(s.ctx, claim)
				s.must(err)
				if skipped := position() - started; skipped != wantSkipped {
					s.Errorf("%s, restart %v: skipped %d messages, want %d", route, restart, skipped, wantSkipped)
				}
			}
		}
		deleteRow := func(string) { s.run(s.db, "DELETE FROM postrider_cursor") }
		remove := func(route string) {
			_, err := operator.RemoveRoute(s.ctx, route, true, "anna", "")
			s.must(err)
		}
		check("deleted", 0, deleteRow)
		check("removed-by-an-earlier-version", 1, func(route string) {
			s.run(s.db, "CREATE TABLE kept AS SELECT * FROM postrider_receipt")
			remove(route)
			s.run(s.db, "REPLACE INTO postrider_receipt SELECT * FROM kept")
			s.run(s.db, "DROP TABLE kept")
		})
		s.run(s.db, "REVOKE SELECT (route, action, at) ON postrider_audit FROM "+s.config.DBName+"relay")
		check("deleted-without-audit", 0, deleteRow)
		check("removed-without-audit", 1, remove)
	})
}
