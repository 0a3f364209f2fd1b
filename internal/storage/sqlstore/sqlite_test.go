package sqlstore_test

import (
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// open opens a store with one shard.
func open(t *testing.T) *sqlitestore.Store {
	t.Helper()
	s, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestPlans(t *testing.T) { sqlstore.CheckPlans(t, open(t).DB()) }
