package sqlitestore

import (
	"fmt"

	"github.com/postrider/postrider/admin"
)

// minFree is how many free bytes a disk needs to count as not full.
const minFree = 1 << 20

// disk looks for a full disk. A relay cannot report that, because it would have to write.
func (r *statusReader) disk() error {
	var path string
	if err := r.tx.QueryRowContext(r.ctx, `SELECT file FROM pragma_database_list WHERE name = 'main'`).Scan(&path); err != nil {
		return err
	}
	if free, known := freeBytes(path); known && free < minFree {
		r.status.Found = append(r.status.Found, admin.Finding{
			Kind: admin.KindDisk, Bad: true, Text: fmt.Sprintf("the disk of %s is full: %d KiB are free", path, free>>10),
			Next: "make room on that disk, but keep the files that end with -wal and -shm; running relays then continue by themselves",
		})
	}
	return nil
}
