package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/postrider/postrider/admin"
)

// minFree is how many free bytes a disk needs to count as not full.
const minFree = 1 << 20

// AddStatus adds the size of the file, and looks for a full disk. A relay cannot report that,
// because it would have to write.
func (database) AddStatus(ctx context.Context, tx *sql.Tx, s *admin.Status) error {
	const fileSQL = `SELECT file, page_count * page_size FROM pragma_database_list, pragma_page_count(), pragma_page_size() WHERE name = 'main'`
	var path string
	if err := tx.QueryRowContext(ctx, fileSQL).Scan(&path, &s.Stored.Bytes); err != nil {
		return err
	}
	if free, known := freeBytes(path); known && free < minFree {
		s.Found = append(s.Found, admin.Finding{
			Kind: admin.KindDisk, Bad: true, Text: fmt.Sprintf("the disk of %s is full: %d KiB are free", path, free>>10),
			Next: "make room on that disk, but keep the files that end with -wal and -shm; running relays then continue by themselves",
		})
	}
	return nil
}
