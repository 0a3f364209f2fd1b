package prove

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestWrongFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--faults kil":                                   "choose from kill, kill-all",
		"--db sqlite --faults db-cut":                    "db-cut needs PostgreSQL",
		"--faults broker-restart":                        "needs --restart-broker",
		"--db postgres://127.0.0.1 --faults db-failover": "a temporary server: --db postgres",
		"--db postgres --faults db-lock":                 "db-lock needs SQLite",
		"--db postgres --restart-db true":                "postgres://",
		"--db mysql://u@127.0.0.1/d --faults db-hide":    "db-hide needs PostgreSQL",
		"--rounds 0":                                     "--rounds",
		"--huge 0":                                       "--huge must be between 1 and",
		"--lease 1ms":                                    "--lease",
		"--patience soon":                                "--patience",
		"--seed x":                                       "--seed",
		"--db sqlite --source wal":                       "postgres://",
		"--to sns://orders":                              "use sqs:",
		"--to kafak://host":                              "kafka",
		"--db=":                                          "--db",
		"--to=":                                          "--to",
		"--restart-broker true":                          "needs --to",
		"--report no/folder.html":                        "a folder that exists",
		"--report a --history ./a":                       "another name",
		"--check missing.jsonl":                          "missing.jsonl",
		"--check " + os.DevNull:                          `"end" is missing`,
		"--check a.jsonl --report no/":                   "--report",
	} {
		code, _, said := programs.Run(t, programs.Environment(t), programs.Postrider, strings.Fields("prove "+args)...)
		if code != 2 || !strings.Contains(said, want) {
			t.Errorf("%s: exit code %d: %s", args, code, said)
		}
	}
}

// A history gives the same verdict however it was saved. Its texts stay text.
func TestHistoriesOfOthers(t *testing.T) {
	t.Parallel()
	const text = `{"event":"start","run":{"format":1,"database":"<script>"}}
{"event":"fault","kind":"<script>","text":"<script>"}
{"event":"write","txn":"t","id":"\u001b[2J<script>"}
{"event":"commit","txn":"t"}
{"event":"end"}`
	for name, data := range map[string]string{
		"plain":   text,
		"Notepad": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") + "\r\n\r\n",
		"UTF-16":  "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
	} {
		r := result{dir: t.TempDir()}
		file := filepath.Join(r.dir, "h")
		must(t, os.WriteFile(file, []byte(data), 0o600))
		code, out, said := programs.Run(t, programs.Environment(t), programs.Postrider, "prove", "--check", file, "--report", file+".html")
		if code != 1 || strings.Contains(out, "\x1b") || strings.Contains(r.file(t, "h.html"), "<script>") {
			t.Errorf("%s: exit code %d: %q %s", name, code, out, said)
		}
		contains(t, name, out, "FAILED: lost write (1).", "line 3 of")
	}
}

// A large file that is not a history is refused before its end.
func TestCheckOfALargeFileWithoutALineEnd(t *testing.T) {
	t.Parallel()
	for begin, want := range map[string]string{
		"":                   "the file is not a report",
		"<!doctype html>":    "the file is not a report",
		`{"event":"`:         "line 1 is longer than 64 MiB",
		`{"level":1}` + "\n": `line 1: the first event`,
	} {
		file := filepath.Join(t.TempDir(), "large")
		must(t, os.WriteFile(file, []byte(begin), 0o600))
		must(t, os.Truncate(file, 3<<30)) // a sparse file needs no disk
		code, _, said := programs.Run(t, programs.Environment(t), programs.Postrider, "prove", "--check", file)
		if code != 2 || !strings.Contains(said, want) {
			t.Errorf("%q: exit code %d: %s", begin, code, said)
		}
	}
}
