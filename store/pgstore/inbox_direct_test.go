package pgstore_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/recordtest"
	"github.com/postrider/postrider/store/pgstore"
)

// trafficCounter is a tracer of pgx.
type trafficCounter struct{ statements, roundTrips atomic.Int64 }

func (c *trafficCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	c.statements.Add(1)
	c.roundTrips.Add(1)
	return ctx
}

func (c *trafficCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	c.statements.Add(int64(data.Batch.Len()))
	c.roundTrips.Add(1)
	return ctx
}

func (*trafficCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (*trafficCounter) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (*trafficCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}

func TestRecordsWithoutATransaction(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	open := func(t *testing.T, settings string, tracer pgx.QueryTracer) *pgxpool.Pool {
		config := mustAnswer[*pgxpool.Config](t)(pgxpool.ParseConfig(url + "&" + settings))
		config.ConnConfig.Tracer = tracer
		pool := mustAnswer[*pgxpool.Pool](t)(pgxpool.NewWithConfig(t.Context(), config))
		t.Cleanup(pool.Close)
		return pool
	}
	owner := open(t, "application_name=owner", nil)
	mustAnswer[bool](t)(pgstore.MigrateInbox(t.Context(), owner, pgstore.Options{}))
	roleWith := func(right string) (setting string) {
		role := "r" + strings.ToLower(rand.Text())
		const grantSQL = `CREATE ROLE %s; GRANT USAGE ON SCHEMA postrider TO %[1]s; GRANT %s ON postrider.inbox TO %[1]s`
		mustAnswer[pgconn.CommandTag](t)(owner.Exec(t.Context(), fmt.Sprintf(grantSQL, role, right)))
		t.Cleanup(func() { _, _ = owner.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role) })
		return "role=" + role
	}
	unwritable := map[string]sideeffect.Store[pgx.Tx]{
		"read-only":          pgstore.Inbox{DB: open(t, "default_transaction_read_only=on", nil)},
		"no right to insert": pgstore.Inbox{DB: open(t, roleWith("SELECT"), nil)},
	}
	for name, settings := range map[string]string{
		"only the right to insert": roleWith("INSERT"),
		"simple protocol":          "default_query_exec_mode=simple_protocol",
		"serializable, unprepared": "default_query_exec_mode=exec&default_transaction_isolation=serializable",
	} {
		t.Run(name, func(t *testing.T) {
			var traffic trafficCounter
			store := pgstore.Inbox{DB: open(t, settings, &traffic)}
			mustAnswer[bool](t)(sideeffect.NewRecords(store).Known(t.Context(), "mail", uuid.New()))
			if n := traffic.roundTrips.Load(); n != 1 {
				t.Errorf("a check takes %d round trips", n)
			}
			recordtest.Run(t, recordtest.Fixture[pgx.Tx]{
				Store: store, Statements: &traffic.statements, PerMessage: 4, // BEGIN, INSERT and ROLLBACK; then INSERT
				Unwritable: unwritable,
				Hold: func(t *testing.T, id uuid.UUID) func() {
					tx := mustAnswer[pgx.Tx](t)(owner.Begin(t.Context()))
					t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
					const holdSQL = `INSERT INTO postrider.inbox (consumer, id) VALUES ($1, $2)`
					mustAnswer[pgconn.CommandTag](t)(tx.Exec(t.Context(), holdSQL, recordtest.Consumer, id))
					return func() { mustAnswer[any](t)(nil, tx.Commit(t.Context())) }
				},
			})
			if stat := store.DB.(*pgxpool.Pool).Stat(); stat.NewConnsCount() != int64(stat.TotalConns()) {
				t.Errorf("only %d of %d connections are left", stat.TotalConns(), stat.NewConnsCount())
			}
		})
	}
}
