package doctor

import (
	"errors"
	"strings"

	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/store/sqlitestore"
)

func checkFile(f *facts) []Finding {
	if f.file.err != nil {
		return cannotTell(f.file.err)
	}
	return fine(texts.MiB(f.file.is.Bytes) + " on the disk, of which " + texts.MiB(f.file.is.Free) + " are unused")
}

func checkJournal(f *facts) []Finding {
	switch mode := f.file.is.JournalMode; {
	case f.file.err != nil:
		return nil // the check of the file says so
	case mode != "wal":
		return warning(mode+": readers and writers wait for each other", f.sqlite3("'PRAGMA journal_mode = WAL'    # a relay also does this when it starts"))
	}
	return fine("wal")
}

func checkPrograms(*facts) []Finding {
	return fine("all programs that open the file need SQLite 3.37 or later. A program must not open it with two SQLite libraries, such as modernc.org/sqlite and go-sqlite3: they remove each other's locks")
}

// checkIntegrity checks whether the file is damaged.
func checkIntegrity(f *facts) []Finding {
	whole := f.sqlite3("'PRAGMA quick_check'")
	switch damage, err := f.damage.is, f.damage.err; {
	case errors.Is(err, sqlitestore.ErrCheckTookLong):
		return fine("no damage found in the part that was checked: " + err.Error() + " (" + checkLimit.String() + "); to check the whole file: " + whole)
	case err != nil:
		return cannotTell(err, whole)
	case len(damage) > 0:
		return wrong("the file is damaged: "+strings.Join(damage, "; "), "restore it from a backup, or save the readable data: "+f.sqlite3(".recover"))
	}
	return fine("no damage found")
}

// sqlite3 returns a command for the file.
func (f *facts) sqlite3(words string) string {
	return "sqlite3 " + shellword.Quote(f.Config.Database.Path) + " " + words
}
