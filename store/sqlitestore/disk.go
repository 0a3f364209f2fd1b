package sqlitestore

import (
	"context"
	"database/sql"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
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
		s.Found = append(s.Found, storefindings.DiskFull(path, int64(free)))
	}
	return nil
}
