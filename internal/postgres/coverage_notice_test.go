package postgres_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/coverage"
)

// The functions in the schema "posing" let the server pose as another one, and record its notices.
const posingSQL = `CREATE SCHEMA posing;
	CREATE TABLE posing.notice (prefix text);
	CREATE FUNCTION posing.pg_logical_emit_message(boolean, text, text) RETURNS void LANGUAGE sql AS 'INSERT INTO posing.notice VALUES ($2)';
	CREATE FUNCTION posing.current_setting(name text) RETURNS text
		RETURN CASE name WHEN 'wal_level' THEN '%s' WHEN 'server_version_num' THEN '%d' ELSE pg_catalog.current_setting(name) END`

func TestAServerThatCanDecodeGetsTheNoticeOfNewTopics(t *testing.T) {
	t.Parallel()
	direct := migrated(t, postgres.Options{Shards: 1})
	for _, c := range []struct {
		level   string
		version int
		notices string
	}{{"logical", 180000, "1"}, {"replica", 180000, "0"}, {"replica", 190000, "1"}} {
		exec(t, direct, `DROP SCHEMA IF EXISTS posing CASCADE;`+fmt.Sprintf(posingSQL, c.level, c.version))
		exec(t, direct, `TRUNCATE postrider.mark; INSERT INTO postrider.mark VALUES ('r', 0, gen_random_uuid())`)
		config := direct.Config()
		config.ConnConfig.RuntimeParams["search_path"] = "posing, pg_catalog"
		pool := mustAnswer[*pgxpool.Pool](t)(pgxpool.NewWithConfig(t.Context(), config))
		err := postgres.Coverage(pool, "").Write(t.Context(), func(w coverage.Writer) error {
			return w.Outdate(t.Context(), &coverage.Cursor{Route: "r"})
		})
		pool.Close()
		wantError(t, err, "")
		if got := textOf(t, direct, `SELECT count(*)::text FROM posing.notice`); got != c.notices {
			t.Errorf("version %d with wal_level %s: %s notices, want %s", c.version, c.level, got, c.notices)
		}
	}
}
