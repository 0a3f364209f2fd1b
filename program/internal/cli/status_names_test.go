package cli

import (
	"database/sql"
	"encoding/json"
	"math/rand/v2"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

// awkwardNames returns sorted names that mean something to a shell, a flag parser, a pattern or a terminal.
func awkwardNames(random int) []string {
	names := []string{"*", "**", "a", "a*", `a\*`, "a,b", "-x", "--yes", " a", "a\nb", "a\n", `a\x0a`, "a    # b", "a -- b", "it's", "$(echo a)", "\x1b[2J", "\xff", "\ufffd",
		"a\n    postrider forged"}
	pieces := []string{"a", "*", ",", `\`, "-", " ", "'", `"`, "\n", "\t", "    # ", " -- ", "$", "`", "!", "=", "x0a", "\u202e", "ü", "\xfe"}
	source := rand.New(rand.NewPCG(1, 2))
	for range random {
		name := ""
		for range 1 + source.IntN(5) {
			name += pieces[source.IntN(len(pieces))]
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// shellArguments returns the arguments that a shell passes for a printed command.
func shellArguments(t *testing.T, command string) []string {
	t.Helper()
	out, err := osexec.CommandContext(t.Context(), "bash", "-c", `postrider() { printf '%s\0' "$@"; }; `+command).Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

// printedCommand returns the only line that begins with the words.
func printedCommand(t *testing.T, lines []string, words string) string {
	t.Helper()
	found := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(strings.TrimSpace(line), words) })
	if len(found) != 1 {
		t.Fatalf("%d lines begin with %q: %q", len(found), words, lines)
	}
	return found[0]
}

// selectedKeys runs a printed command, and returns the keys of the messages that it selects.
func selectedKeys(t *testing.T, command string, flags ...string) (keys []string) {
	t.Helper()
	var result struct{ Messages []struct{ Key string } }
	if err := json.Unmarshal([]byte(must(t, "", slices.Concat(shellArguments(t, command), flags, []string{"--json"})...)), &result); err != nil {
		t.Fatal(err)
	}
	for _, m := range result.Messages {
		keys = append(keys, m.Key)
	}
	return keys
}

type printedProblem struct {
	Kind, Route string
	Next        []string
}

func printedProblems(t *testing.T, db, kind string) []printedProblem {
	t.Helper()
	var status struct{ Problems []printedProblem }
	if err := json.Unmarshal([]byte(must(t, "", "status", "--json", "--db", db)), &status); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(status.Problems, func(p printedProblem) bool { return p.Kind != kind })
}

func TestPrintedCommandsSelectExactlyTheirTopic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.db")
	o, names := newIdleOutbox(t, "sqlite:"+path, 1), awkwardNames(testsize.Pick(20, 400))
	msgs := make([]outbox.Message, len(names))
	for i := range names {
		msgs[i] = outbox.Message{Topic: "unnamed", Key: strconv.Itoa(i)}
	}
	o.fill(msgs, storage.Claim{Route: "shop", Topics: []string{"orders"}})
	db, err := sql.Open("sqlite", path)
	o.check(err)
	defer db.Close()
	for i, name := range names { // only SQL can write a topic that is not UTF-8
		_, err := db.ExecContext(t.Context(), `UPDATE postrider_log_0 SET topic = ? WHERE key = ?`, name, strconv.Itoa(i))
		o.check(err)
	}

	problems := printedProblems(t, o.db, "unrouted")
	if len(problems) != len(names) {
		t.Fatalf("%d problems for %d topics", len(problems), len(names))
	}
	for i, p := range problems {
		if len(p.Next) != 4 {
			t.Fatalf("topic %q has the steps %q", names[i], p.Next)
		}
		discard := printedCommand(t, p.Next, "postrider discard")
		if got := selectedKeys(t, discard, "--dry-run"); !slices.Equal(got, []string{strconv.Itoa(i)}) {
			t.Errorf("topic %q has message %d, but this selects %v: %s", names[i], i, got, discard)
		}
	}
}

func TestPrintedCommandsSelectExactlyTheirRouteKeyAndTenant(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.db")
	o := newIdleOutbox(t, "sqlite:"+path, 1)
	names := slices.DeleteFunc(awkwardNames(testsize.Pick(5, 60)), func(name string) bool { return strings.ContainsRune(name, utf8.RuneError) })
	var msgs []outbox.Message
	for _, name := range names {
		msgs = append(msgs, outbox.Message{Topic: "orders", Key: name, Headers: map[string]string{"tenant": "t" + name + "t"}})
	}
	o.fill(msgs)
	store, err := sqlitestore.Open(t.Context(), path, sqlitestore.Options{})
	o.check(err)
	defer store.Close()
	var report storage.Report
	for _, name := range names {
		_, err := store.Acquire(t.Context(), storage.Claim{Route: name, Owner: "o", TTL: time.Hour, Topics: []string{"**"}})
		o.check(err)
		report.Backlogs = append(report.Backlogs, storage.Backlog{Route: name, TenantHeader: "tenant",
			Keys: []storage.BacklogEntry{{Name: name, Messages: 100}}, Tenants: []storage.BacklogEntry{{Name: "t" + name + "t", Messages: 100}}})
	}
	_, err = store.Look(t.Context(), storage.Member{Owner: "o", Routes: names}, time.Hour)
	o.check(err)
	o.check(store.Report(t.Context(), "o", report))

	for _, name := range names {
		commands := 0
		for line := range strings.Lines(must(t, "", "keys", "--route="+name, "--db", o.db)) {
			var flags []string
			if !strings.HasPrefix(line, "    postrider ") {
				continue
			}
			if commands++; strings.HasPrefix(line, "    postrider discard") {
				flags = []string{"--dry-run"}
			}
			if got := selectedKeys(t, line, flags...); !slices.Equal(got, []string{name}) {
				t.Errorf("for %q, this selects %q: %s", name, got, line)
			}
		}
		if commands != 4 {
			t.Errorf("%q: %d commands, want list and discard for the key and for the tenant", name, commands)
		}
		must(t, "", "pause", "--db", o.db, "--", name)
		paused := printedProblems(t, o.db, "paused")
		if len(paused) != 1 || paused[0].Route != name || len(paused[0].Next) != 1 {
			t.Fatalf("after %q was paused: %q", name, paused)
		}
		must(t, "", shellArguments(t, paused[0].Next[0])...)
	}
	if paused := printedProblems(t, o.db, "paused"); len(paused) > 0 {
		t.Errorf("still paused: %q", paused)
	}
}
