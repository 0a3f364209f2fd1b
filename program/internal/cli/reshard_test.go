package cli

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func reshardOutput(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, errOut strings.Builder
	p := &process{Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &errOut, Terminal: stdin != ""}
	code = run(p, append([]string{"reshard"}, args...))
	return code, out.String(), errOut.String()
}

func TestReshardAsksBeforeItChangesAnything(t *testing.T) {
	db := pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db, "--shards", "2")
	must(t, "", "send", "--db", db, "--topic", "t", "--key", "k", "--payload", "{}")
	for _, step := range []struct {
		stdin, flags string
		code         int
		want         string
	}{
		{"", "--shards 3", 2, "choose one of 4, 6,"},
		{"", "--shards 4 --max-pause 0", 2, "at least 1ms"},
		{"", "--shards 4 --dry-run", 0, "50% of 1 stored message"},
		{"", "--shards 4", 2, "add --yes"},
		{"n\n", "--shards 4", 2, "nothing was changed"},
		{"y\n", "--shards 4 --by anna --note backlog", 0, "has 4 shards now"},
		{"", "--shards 4", 0, "nothing to do"},
	} {
		code, stdout, stderr := reshardOutput(step.stdin, append(strings.Fields(step.flags), "--db", db)...)
		if code != step.code || !strings.Contains(stdout+stderr, step.want) {
			t.Fatalf("%s: exit code %d\n%s%s", step.flags, code, stdout, stderr)
		}
	}
	if audit := must(t, "", "audit", "--db", db); !strings.Contains(audit, "anna") || !strings.Contains(audit, "from 2 to 4 shards: backlog") {
		t.Error(audit)
	}
	_, stdout, _ := reshardOutput("", "--shards", "8", "--yes", "--json", "--db", db)
	var result reshardResult
	if err := json.Unmarshal([]byte(stdout), &result); err != nil || result.From != 4 || result.To != 8 || result.Stored != 1 || result.AuditID != 2 {
		t.Errorf("%v: %s", err, stdout)
	}
}

func TestReshardRefusesOtherDatabases(t *testing.T) {
	db := "sqlite:" + filepath.Join(t.TempDir(), "shop.db")
	must(t, "", "migrate", "up", "--db", db)
	if code, _, stderr := reshardOutput("", "--shards", "8", "--yes", "--db", db); code != 2 || !strings.Contains(stderr, "raise the concurrency") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestAnActionFailsIfAReshardHasOvertakenIt(t *testing.T) {
	db := pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db)
	p := &process{Stdout: io.Discard, Stderr: io.Discard}
	err := inEachShard(p, t.Context(), &adminFlags{commonFlags: commonFlags{DB: &db}}, true, func(context.Context, *office) error {
		must(t, "", "reshard", "--shards", "8", "--yes", "--db", db)
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "may have missed messages") {
		t.Error(err)
	}
}

func TestAReshardExplainsWhatTheOvertakenCommandHasReturned(t *testing.T) {
	db := pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db)
	p := &process{Stdout: io.Discard, Stderr: io.Discard}
	err := inEachShard(p, t.Context(), &adminFlags{commonFlags: commonFlags{DB: &db}}, true, func(context.Context, *office) error {
		must(t, "", "reshard", "--shards", "8", "--yes", "--db", db)
		return errors.New("no message matches")
	})
	if err == nil || !strings.Contains(err.Error(), "may have missed messages") {
		t.Error(err)
	}
}

func TestReshardPrintsAPublicationsNameAsSQLThatIsSafeForATerminal(t *testing.T) {
	result := reshardResult{ReshardPlan: postgres.ReshardPlan{Publications: []string{"ALTER PUBLICATION \"a\x1b[2J\nb\" ADD TABLE postrider.log_1"}}}
	if got, want := result.publicationLines()[1], `    ALTER PUBLICATION U&"a\001B[2J\000Ab" ADD TABLE postrider.log_1;`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
