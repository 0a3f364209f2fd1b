package postgres_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
)

// The last day of the year 9999 in New York is in the year 10000 in UTC, which JSON
// cannot hold. A message that expires then is listed with the others.
func TestListOfMessagesForEver(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `INSERT INTO postrider.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started)
			VALUES ('orders', 0, 0, gen_random_uuid(), '', '-infinity', '{**}', 0, 0);
		SET LOCAL timezone = 'America/New_York';
		SELECT postrider.enqueue('orders', '', expires => '9999-12-31 23:59:59');
		SELECT postrider.enqueue('orders', '')`, pgx.QueryExecModeSimpleProtocol)
	office := admin.New(postgres.NewAdmin(pool, ""))
	page, err := office.List(t.Context(), admin.Query{})
	if err != nil {
		t.Fatal(err)
	}
	if text, err := json.Marshal(page.Messages); err != nil || len(page.Messages) != 2 || !strings.Contains(string(text), `"expires":"9999-12-31T23:59:59`) {
		t.Errorf("%d messages, want 2; %v\n%s", len(page.Messages), err, text)
	}
}
