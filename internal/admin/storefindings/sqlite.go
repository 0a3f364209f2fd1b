package storefindings

import (
	"fmt"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// DiskFull reports that the disk of a SQLite file has only this many bytes free.
func DiskFull(path string, free int64) admin.Finding {
	return bad(admin.KindDisk, "the database's disk is full",
		fmt.Sprintf("The disk of %s has %d KiB free, so applications and relays cannot write. No committed message is lost.", path, free>>10),
		phrase.Say("Free space on that disk, but keep the files that end with -wal and -shm. Running relays then continue automatically."))
}
