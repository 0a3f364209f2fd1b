package poll_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func TestALeftCallMarksItsFailureInAnAdoptedTable(t *testing.T) {
	t.Parallel()
	f := standbyFork(t)
	f.old.exec(`CREATE TABLE marks (sent boolean);
		CREATE FUNCTION postrider.adopted_jobs_read(marks) RETURNS void LANGUAGE sql AS '';
		CREATE FUNCTION postrider.adopted_jobs_mark(uuid[], text[], boolean[]) RETURNS void LANGUAGE sql AS 'INSERT INTO public.marks SELECT unnest($3)';
		INSERT INTO postrider.meta VALUES ('adopted_jobs', '{"route": "route", "stage": "switched", "relay_marks": true}')`, pgx.QueryExecModeSimpleProtocol)
	lease := f.acquire(nil)
	f.divide()
	f.old.enqueue(f.old.pool, "", "job 1")
	got, err := lease.Receive(t.Context(), 1)
	must(t, err)
	const token = "A-1"
	running := waits.Facts{Wait: waits.Wait{Reason: waits.Running, Call: waits.Call{Token: token}}}
	must(t, lease.HandBack(t.Context(), []storage.Outcome{{Delivery: got[0], State: outbox.StatePending, RetryAfter: time.Hour, Facts: running}}))
	must(t, lease.Close(t.Context()))

	failure := []storage.Outcome{{Delivery: got[0], State: outbox.StateFailed, Attempts: 1, Error: "rejected"}}
	must(t, lease.EndCalls(t.Context(), token, failure))
	f.old.waitFor(`SELECT ARRAY(SELECT sent FROM marks) = '{false}'`)

	f.mislead("adopted_jobs_mark")
	must(t, lease.EndCalls(t.Context(), token, failure))
	f.next.waitFor(`SELECT NOT EXISTS (SELECT FROM marks)`)
}
