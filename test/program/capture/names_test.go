package capture_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/test/internal/programs"
)

// oddName has a line break, other unprintable characters, and all that quotes and escapes use.
func oddName(prefix string) string { return prefix + "\n\\n'\"\u2028\U000E0001" }

func oddIdentifier(prefix string) string { return pgx.Identifier{oddName(prefix)}.Sanitize() }

// followOnce checks that status prints the finding's statement once, and follows the finding.
func (f *backfillFixture) followOnce(says string) {
	f.Helper()
	advice := f.finds(says)
	var statements int
	for _, line := range advice.Steps {
		if adminview.IsSQL(line) {
			statements++
		}
	}
	_, stdout, _ := programs.Run(f, f.env, programs.Postrider, "status")
	if statements != 1 || strings.Count(stdout, advice.Mend) != 1 {
		f.Fatalf("status has %d statements for %q:\n%s", statements, advice.Mend, stdout)
	}
	f.follow(advice)
}

func TestAdviceForACapturedTableWithOddNames(t *testing.T) {
	t.Parallel()
	f := emptyBackfillFixture(t)
	table := oddIdentifier("schema") + "." + oddIdentifier("table")
	f.exec(`CREATE SCHEMA ` + oddIdentifier("schema") + `; CREATE TABLE ` + table + ` (id int PRIMARY KEY, ` + oddIdentifier("column") + ` text);
		INSERT INTO ` + table + ` VALUES (1, 'a');
		SELECT postrider.capture(` + postgres.Literal(table) + `, ` + postgres.Literal(oddName("topic")) + `, ARRAY[` + postgres.Literal(oddName("column")) + `]);
		ALTER TABLE ` + table + ` DISABLE TRIGGER USER`)
	f.backfill(1, f.finds().Mend, oddName("table"), "--yes")
	f.followOnce("disabled trigger")
	f.expect(`SELECT topic || (convert_from(payload, 'UTF8')::json ->> `+postgres.Literal(oddName("column"))+`) FROM postrider.log_0`, oddName("topic")+"a")

	f.exec(`DROP TABLE ` + table + ` CASCADE`)
	f.followOnce("was dropped")
	f.hasNoFinding()
}

func TestAdviceForAnAdoptedTableWithOddNames(t *testing.T) {
	t.Parallel()
	f := emptyBackfillFixture(t)
	table, partition := oddIdentifier("table"), oddIdentifier("partition")
	f.exec(`CREATE TABLE outbox (id bigserial PRIMARY KEY, key text, payload text, status text DEFAULT 'pending') PARTITION BY RANGE (id)`)
	f.command(0, "", "adopt", "--table", "outbox", "--move", "--yes")
	f.exec(`ALTER TABLE outbox RENAME TO ` + table)
	f.followOnce("was renamed")
	f.hasNoFinding()

	f.exec(`CREATE TABLE ` + partition + ` (LIKE ` + table + ` INCLUDING ALL); INSERT INTO ` + partition + ` VALUES (-1, 'k', 'attached')`)
	f.exec(`ALTER TABLE ` + table + ` ATTACH PARTITION ` + partition + ` DEFAULT`)
	_, stdout, _ := programs.Run(f, f.env, programs.Postrider, "doctor")
	for line := range strings.Lines(stdout) {
		if strings.Contains(line, "--repair") {
			f.shell(strings.Replace(line, "--repair", "--repair --yes", 1))
		}
	}
	f.expect(lastMessage, "k attached")

	f.exec(`ALTER TABLE ` + table + ` DISABLE TRIGGER USER; INSERT INTO ` + table + ` (key, payload) VALUES ('k', 'missed')`)
	f.follow(f.finds("disabled trigger"))
	f.expect(lastMessage, "k missed")
	f.hasNoFinding()
}
