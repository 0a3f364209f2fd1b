package sqlitestore_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/store/sqlitestore"
)

func TestHeaderNamesWithNULAreToldApart(t *testing.T) {
	db := open(t, filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1}).DB()
	for headers, twice := range map[string]bool{
		`{"\u0000":"","\u0001":"","\u0001\u0002":""}`: false,
		`{"\\u0000":"","\\u0001":""}`:                 false,
		`{"\u0000":"","\u0000":""}`:                   true,
		`{"a":"","\u0061":""}`:                        true,
	} {
		_, err := db.Exec(`INSERT INTO postrider_log_0 (id, topic, key, type, content_type, headers, payload) VALUES (randomblob(16), 't', '', '', '', ?, x'')`, headers)
		if (err != nil) != twice || twice && !strings.Contains(err.Error(), "more than once") {
			t.Errorf("%s: %v", headers, err)
		}
	}
}
