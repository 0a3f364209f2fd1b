package restore

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
)

func TestDumpKeepsTimers(t *testing.T) {
	testsize.Slow(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func(db string) *pgxpool.Pool {
		pool, err := pgxpool.New(t.Context(), db)
		must(err)
		t.Cleanup(pool.Close)
		return pool
	}
	from, to := pgtest.Database(t), pgtest.Database(t)
	_, err := pgstore.Migrate(t.Context(), open(from), pgstore.Options{})
	must(err)
	must(execute(t.Context(), from, `SELECT postrider.schedule('t', '{}', days, '', now() + days * interval '1 day') FROM generate_series(0, 1) AS days`))
	shell(t, t.TempDir(), `pg_dump --schema=postrider --file=dump "$FROM"
		psql --quiet --single-transaction --set=ON_ERROR_STOP=1 --file=dump "$TO" >/dev/null`, "FROM="+from, "TO="+to)

	pool := open(to)
	pass, err := postgres.TimerFirer(pool, "").Fire(t.Context())
	must(err)
	var cancelled bool
	must(pool.QueryRow(t.Context(), `SELECT postrider.cancel('t', 1)`).Scan(&cancelled))
	if pass.Fired != 1 || !cancelled {
		t.Errorf("%d timers have fired, and cancel returns %t for the other", pass.Fired, cancelled)
	}
}
