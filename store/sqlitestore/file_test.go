package sqlitestore_test

import (
	"database/sql"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

// restored is a store with a lease whose file a backup replaces. The backup was
// taken while the same lease was held; what was enqueued since is lost with the file.
func restored(t *testing.T, replace func(backup, path string)) (s *sqlitestore.Store, lease storage.Lease) {
	t.Helper()
	folder := t.TempDir()
	path, backup := filepath.Join(folder, "shop.db"), filepath.Join(folder, "backup.db")
	s = open(t, path, sqlitestore.Options{Shards: 1})
	lease = acquire(t, s)
	enqueue(t, s.DB(), "one", "two")
	got := receive(t, lease, "one", "two")
	exec1(t, s.DB(), `VACUUM INTO '`+backup+`'`)
	enqueue(t, s.DB(), "lost with the file")
	if err := lease.Settle(t.Context(), []storage.Outcome{{Delivery: got[0], State: outbox.StateSent}}); err != nil {
		t.Fatal(err)
	}
	replace(backup, path)
	return s, lease
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

func removeCompanions(t *testing.T, path string) {
	t.Helper()
	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// Everybody goes on with the file that is at the path: the application's pool, the
// relay, and whoever looks. The lease was one of the earlier file.
func TestAReplacedFileIsOpenedAnew(t *testing.T) {
	s, lease := restored(t, func(backup, path string) {
		removeCompanions(t, path)
		rename(t, backup, path)
	})
	if ds, err := lease.Receive(t.Context(), 10); err == nil || !strings.Contains(err.Error(), "was replaced") {
		t.Errorf("the old lease received %v, %v", types(ds), err)
	}
	if err := lease.Settle(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "was replaced") {
		t.Errorf("the old lease settled: %v", err)
	}
	if err := lease.Close(t.Context()); err != nil {
		t.Error(err)
	}
	enqueue(t, s.DB(), "three")
	receive(t, acquire(t, s), "one", "two", "three")
}

// SQLite would take the -wal of the earlier file for one of the new file.
func TestAReplacedFileIsNotMixedWithTheEarlierOne(t *testing.T) {
	var shop string
	s, lease := restored(t, func(backup, path string) {
		shop = path
		rename(t, backup, path)
	})
	refused := func(what string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "shop.db-wal") || !strings.Contains(err.Error(), "delete") {
			t.Errorf("%s: %v", what, err)
		}
	}
	_, err := lease.Receive(t.Context(), 10)
	refused("receive", err)
	_, err = s.Acquire(t.Context(), claim)
	refused("acquire", err)
	_, err = s.DB().BeginTx(t.Context(), nil)
	refused("the application", err)
	_, err = sqlitestore.Open(t.Context(), shop, sqlitestore.Options{})
	refused("another store", err)

	removeCompanions(t, shop)
	receive(t, acquire(t, s), "one", "two")
	var whole string
	if err := s.DB().QueryRow(`PRAGMA integrity_check`).Scan(&whole); err != nil || whole != "ok" {
		t.Errorf("the file is %q, %v", whole, err)
	}
}

func TestAMissingFileIsNotCreatedAnew(t *testing.T) {
	s, _ := restored(t, func(_, path string) {
		rename(t, path, path+".moved")
	})
	for what, err := range map[string]error{"the application": s.DB().Ping(), "clean": func() error { _, err := s.Clean(t.Context(), storage.Retention{}); return err }()} {
		if err == nil || !strings.Contains(err.Error(), "was deleted or moved") {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// A transaction that began before is not reported as committed.
func TestATransactionOnAReplacedFileFails(t *testing.T) {
	var tx *sql.Tx
	folder := t.TempDir()
	path, other := filepath.Join(folder, "shop.db"), filepath.Join(folder, "other.db")
	open(t, other, sqlitestore.Options{})
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(path))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqlitestore.Migrate(t.Context(), db, sqlitestore.Options{}); err != nil {
		t.Fatal(err)
	}
	if tx, err = db.Begin(); err != nil {
		t.Fatal(err)
	}
	if err := outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	rename(t, other, path)
	if err := tx.Commit(); err == nil || !strings.Contains(err.Error(), "nothing was committed") {
		t.Errorf("commit: %v", err)
	}
}
