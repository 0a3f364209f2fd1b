package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/store/sqlitestore"
)

// VACUUM renumbers the rows of some tables, and a full-text index refers to rows by their numbers.
func TestEraseKeepsTheRowidsOfOtherTables(t *testing.T) {
	const secret, table = "secret-7f3a9c", `"my ""notes"""`
	for columns, vacuums := range map[string]bool{
		"(body)":             false,
		"(body TEXT) STRICT": false,
		"(body CHECK (body <> ''), size AS (length(body)) STORED)": false,
		"(id INTEGER PRIMARY KEY AUTOINCREMENT, body)":             true,
		"(id INTEGER PRIMARY KEY DESC, body)":                      true, // no alias of the rowid
		"(body TEXT PRIMARY KEY COLLATE NOCASE)":                   true,
		"(body UNIQUE, next REFERENCES postrider_audit)":           true,

		"(body); CREATE INDEX few ON " + table + " (lower(body)) WHERE body = 'x'": true,
	} {
		t.Run(columns, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "shop.db")
			db := "sqlite:" + path
			must(t, "", "migrate", "up", "--db", db, "--shards", "1")
			must(t, "", "send", "--db", db, "--topic", "a", "--key", "k", "--payload", `"`+strings.Repeat(secret, 2000)+`"`)
			execSQLite(t, db, `CREATE TABLE `+table+columns+`;
				INSERT INTO `+table+` (body) VALUES ('one'), ('two'), ('three');
				DELETE FROM `+table+` WHERE body = 'one';
				CREATE VIRTUAL TABLE search USING fts5 (body, content = '');
				INSERT INTO search (rowid, body) SELECT rowid, body FROM `+table+`;
				CREATE VIEW found AS SELECT body FROM `+table+` WHERE rowid IN (SELECT rowid FROM search('two'));
				ANALYZE`)
			erase := func(flag string) string {
				t.Helper()
				out := must(t, "", "erase", "--db", db, "--key", "k", flag)
				file, err := sqlitestore.OpenDB(sqlitestore.DSN(path))
				if err != nil {
					t.Fatal(err)
				}
				defer file.Close()
				var found string
				if err := file.QueryRowContext(t.Context(), `SELECT body FROM found`).Scan(&found); err != nil || found != "two" {
					t.Fatalf("a search for two finds %q: %v", found, err)
				}
				return out
			}
			if !vacuums {
				for _, flag := range []string{"--yes", "--dry-run"} {
					out := erase(flag)
					if strings.Contains(out, "vacuum") || !strings.Contains(out, "notes") || !strings.Contains(out, "Create an index") {
						t.Errorf("%s prints:\n%s", flag, out)
					}
				}
				execSQLite(t, db, `CREATE INDEX advised ON `+table+` (body)`)
			}
			out := erase("--yes")
			if data, err := os.ReadFile(path); err != nil || bytes.Contains(data, []byte(secret)) || !strings.Contains(out, "vacuumed the file") {
				t.Errorf("the file may still have the payload: %v\n%s", err, out)
			}
		})
	}
}
