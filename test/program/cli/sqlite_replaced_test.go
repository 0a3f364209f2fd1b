package cli_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Somebody moves a backup to the path of a database that a relay has open. The relay
// is not ready while SQLite would mix the two files, and then sends what is in the
// new one.
func TestRelayWhoseSQLiteFileIsReplaced(t *testing.T) {
	folder := t.TempDir()
	path, backup := filepath.Join(folder, "shop.db"), filepath.Join(folder, "backup.db")
	s := newShop(t, "sqlite:"+path)
	p, monitor := s.relay()
	await(t, monitor+"/readyz", 200, "")

	s.db = "sqlite:" + backup
	world{}.run(t, "migrate", "up", "--db", s.db).wantExit(0)
	s.enqueue(3)
	if err := os.Rename(backup, path); err != nil {
		t.Fatal(err)
	}
	await(t, monitor+"/readyz", 503, "was replaced while it was open")
	p.awaitLog("shop.db-wal")

	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(path + suffix); err != nil {
			t.Fatal(err)
		}
	}
	await(t, monitor+"/readyz", 200, "")
	s.receive(3)
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}
