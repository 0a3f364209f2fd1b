package mysqlstore_test

import (
	"errors"
	"testing"

	"github.com/postrider/postrider/internal/mysqltest"
	"github.com/postrider/postrider/store/mysqlstore"
)

func TestMigrate(t *testing.T) {
	mysqltest.All(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		db := mysqltest.Open(t, mysqltest.Database(t, f))
		_, err := mysqlstore.MigrateInbox(t.Context(), db)
		if err := errors.Join(err, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{}), mysqlstore.AllowLargePayloads(t.Context(), db)); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Exec(`INSERT INTO postrider_outbox (topic, payload, headers) VALUES ('ä', '', '{"a":"b"}')`); err != nil {
			t.Fatal(err)
		}
	})
}
