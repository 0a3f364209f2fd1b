package mysqlstore_test

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// runPackaged runs statements of schema.json as a package does.
func (s *shop) runPackaged(statements []string, shards int) (err error) {
	conn, err := s.db.Conn(s.ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	run := func(statements []string) error {
		for _, statement := range statements {
			if _, err := conn.ExecContext(s.ctx, statement); err != nil {
				return err
			}
		}
		return nil
	}
	defer func() { err = errors.Join(err, run(vectors.ReadSchema(s, "mysql").Cleanup)) }()
	for _, query := range statements {
		var next []string
		err := sqltx.EachRow(s.ctx, conn, strings.ReplaceAll(query, "__SHARDS__", strconv.Itoa(shards)), nil, func(scan func(...any) error) error {
			var action, text string
			if err := scan(&action, &text); err != nil || action == "fail" {
				return errors.Join(err, errors.New(text))
			}
			next = append(next, text)
			return nil
		})
		if err := errors.Join(err, run(next)); err != nil {
			return err
		}
	}
	return nil
}

func TestSchemaInEachState(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		for _, migrate := range []func() error{
			func() error { return s.script(mysqlstore.Script(0, 2)) },
			func() error { return s.migrate(0) },
			func() error { return s.runPackaged(vectors.ReadSchema(t, "mysql").Migrate, 0) },
		} {
			s.must(migrate())
			for _, state := range []string{
				// A schema-only dump.
				"TRUNCATE postrider_meta; TRUNCATE postrider_counter; TRUNCATE postrider_key_lock; TRUNCATE postrider_inbox_lock",
				// One that version 1 has migrated.
				`TRUNCATE postrider_inbox_lock; ALTER TABLE postrider_meta DROP COLUMN coverage; UPDATE postrider_meta SET value = 1 WHERE name = 'version';
					DELETE FROM postrider_meta WHERE name LIKE 'coverage%'`,
			} {
				s.must(s.script(state, nil))
				s.must(migrate())
				s.isComplete()
				s.has("SELECT concat(count(*), ' ', max(bucket)) FROM postrider_key_lock", "16384 16383")
				s.has("SELECT count(*) FROM postrider_meta WHERE coverage IS NULL", "5")
			}

			s.must(s.commit(outbox.Message{Topic: "a"}))
			s.run(s.db, "TRUNCATE postrider_meta")
			s.fails(migrate(), "postrider_outbox has rows: this may be a partial restore")
			s.run(s.db, "INSERT INTO postrider_meta (name, value) VALUES ('shards', 2)") // as the manual says
			s.must(migrate())

			s.run(s.db, "DROP TABLE postrider_outbox")
			s.fails(migrate(), "table postrider_outbox is missing")
			err := s.migrate(0)
			s.fails(err, "may be lost: messages")
			s.run(s.db, regexp.MustCompile(`UPDATE[^"]+`).FindString(err.Error()))
			s.must(migrate())
			s.isComplete()

			s.run(s.db, "UPDATE postrider_meta SET value = value + 100 WHERE name = 'version'")
			s.must(migrate())
			s.has("SELECT value > 100 FROM postrider_meta WHERE name = 'version'", "1")
			s.run(s.db, "UPDATE postrider_meta SET value = value + 100 WHERE name = 'compatible_from'")
			s.fails(migrate(), "later version")
			s.run(s.db, "UPDATE postrider_meta SET value = value - 100 WHERE value > 100")
		}
	})
}

func TestSchemaOfAPackageFromSeveralProcesses(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s, file := emptyShop(t, f), vectors.ReadSchema(t, "mysql")
		odd := s.with("default_storage_engine=MyISAM&autocommit=0&sql_mode='ANSI'&sql_safe_updates=1&wait_timeout=777&charset=latin1")
		const settings = "SELECT concat_ws(' ', @@autocommit, @@sql_mode, @@sql_safe_updates, @@wait_timeout, @@lock_wait_timeout, @@collation_connection, @@group_concat_max_len)"
		before := odd.value(settings)
		for range 2 {
			s.must(odd.runPackaged(file.Inbox, 0))
			s.run(s.db, "INSERT INTO postrider_inbox (consumer, id) VALUES ('billing', UNHEX(REPLACE(UUID(), '-', '')))")
		}
		s.has("SELECT count(*) FROM information_schema.tables WHERE table_schema = DATABASE()", "2")
		migrate := func() error { return odd.runPackaged(file.Migrate, 2) }
		a, b, c := s.start(migrate), s.start(migrate), s.start(migrate)
		s.must(errors.Join(<-a, <-b, <-c))
		s.isComplete()
		s.fails(odd.runPackaged(file.Migrate, 3), "created with 2 shards")
		odd.has(settings, before)
		s.config.DBName = ""
		s.fails(s.with("").runPackaged(file.Migrate, 0), "has no database")
	})
}
