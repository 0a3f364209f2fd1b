package doctor

import (
	"errors"
	"strings"

	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

func checkFile(f *facts) []Result {
	if f.file.err != nil {
		return cannotTell(f.file.err)
	}
	return fine("the SQLite file uses " + display.MiB(f.file.is.Bytes) + ", of which " + display.MiB(f.file.is.Free) + " are free for reuse")
}

func checkJournal(f *facts) []Result {
	switch mode := f.file.is.JournalMode; {
	case f.file.err != nil:
		return nil // the check of the file says so
	case mode != "wal":
		return warning("journal_mode is "+mode+", so readers and writers block each other. A relay switches to WAL mode when it starts.",
			phrase.Paste(f.sqlite3("'PRAGMA journal_mode = WAL'"), "switches now"))
	}
	return fine("journal_mode is wal, so readers and writers do not block each other")
}

func checkPrograms(*facts) []Result {
	return fine("a reminder, not a check: each program that opens the file needs SQLite 3.37 or later, and must open it with one SQLite library only. " +
		"Two libraries in one process, such as modernc.org/sqlite and go-sqlite3, release each other's locks.")
}

// checkIntegrity checks whether the file is damaged.
func checkIntegrity(f *facts) []Result {
	whole := f.sqlite3("'PRAGMA quick_check'")
	switch damage, err := f.damage.is, f.damage.err; {
	case errors.Is(err, errCheckTookLong):
		return fine("no corruption found in the part of the file that could be checked in "+checkLimit.String(), phrase.Paste(whole, "optional: checks the whole file"))
	case err != nil:
		return cannotTell(err, phrase.Paste(whole, "runs the same check"))
	case len(damage) > 0:
		return wrong("the SQLite file is corrupt, so messages and other data may be lost. SQLite reports: "+strings.Join(damage, "; "),
			phrase.Say("First stop all programs that use the file. Copy the file, and those beside it that end with -wal and -shm, to a safe place."),
			phrase.Say("Then copy what is still readable into a new file, and check its contents before you use it:"),
			phrase.Paste(f.sqlite3(".recover | sqlite3 "+cmdline.Quote(f.Config.Database.Path+".recovered"))),
			phrase.Say("Or replace all three files with a backup. That loses every write since the backup, and messages can be sent again."))
	}
	return fine("no corruption found")
}

// sqlite3 returns a command for the file.
func (f *facts) sqlite3(words string) string {
	return "sqlite3 " + cmdline.Quote(f.Config.Database.Path) + " " + words
}
