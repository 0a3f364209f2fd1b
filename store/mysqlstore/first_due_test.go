package mysqlstore_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/store/mysqlstore"
)

func TestOldestDueOfMoreCursorsThanOneQueryReads(t *testing.T) {
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		const routes, shards = 20, 2
		config := mysqltest.Database(t, f)
		r := &leaseRig{T: t, db: mysqltest.Open(t, config)}
		r.check(mysqlstore.Migrate(t.Context(), r.db, mysqlstore.Options{Shards: shards}))
		r.store = openStore(t, config)
		park := func(route string, shard int, dues ...any) {
			_, err := r.store.Acquire(t.Context(), storage.Claim{Route: route, Shard: shard, Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
			r.check(err)
			for i, due := range dues {
				r.exec(fmt.Sprintf("INSERT INTO postrider_parked (route, shard, seq, `key`, state, due, attempts, error, changed_at) "+
					"VALUES ('%s', %d, %d, '', 'retrying', %v, 0, '', 0)", route, shard, i+1, due))
			}
		}
		park("on-time", 0, "NULL", 0, time.Now().Add(24*time.Hour).UnixMicro())
		want := map[string]time.Time{"on-time": {}}
		for i := range routes {
			route := strconv.Itoa(i)
			park(route, i%shards, 100+i, 0)
			park(route, (i+1)%shards, 200+i)
			want[route] = time.UnixMicro(int64(100 + i))
		}

		status, err := r.store.Admin().Status(t.Context(), admin.StatusOptions{RoutesOnly: true})
		r.check(err)
		for route, due := range want {
			if got := status.Route(route).OldestDue; !got.Equal(due) {
				t.Errorf("route %s is due since %v, want %v", route, got, due)
			}
		}
	})
}
