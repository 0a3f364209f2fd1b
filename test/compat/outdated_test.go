package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// Before `migrate up`, each command says that the tables lack migrations, and not that they are missing.
func TestCommandsOnTablesThatLackMigrations(t *testing.T) {
	sampleSince(t, first, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		if isCurrent(t, version, kind) {
			succeed(t, db, "migrate", "status")
			return
		}
		if isSince(version, beforeTimers) && kind != "sqlite" {
			return // see TestCommandsWithoutOptionalMigrations
		}
		lack := "the outbox tables lack 000"
		if next := schemaVersions[version][dialect(kind)] + 1; next > 9 {
			lack = fmt.Sprintf("the outbox tables lack %04d", next)
		}
		commands := []string{"status", "pause orders"}
		if version == first {
			commands = append(commands, "status --check", "list", "list --group", "keys", "show 0/1", "audit", "resume audit",
				"retry --topic orders", "release --key failed", "discard --topic orders", "replay --topic orders", "route list", "route remove audit",
				"relay --to stdout: --http off", "dashboard --http 127.0.0.1:0")
		}
		if kind == "postgres" {
			commands = append(commands, "adopt --table invoices")
		}
		for _, command := range commands {
			code, _, said := programs.Run(t, programs.Environment(t, programs.WithToken), programs.Postrider, append(strings.Fields(command), "--db", db)...)
			if code != 2 || !strings.Contains(said, lack) || !strings.Contains(said, "update them with: postrider migrate up") {
				t.Errorf("%s: exit code %d: %s", command, code, said)
			}
		}
	}, allDialects...)
}

// The tables of 0.4.0 lack only timers and capture. Everything else works, and says what is missing.
func TestCommandsWithoutOptionalMigrations(t *testing.T) {
	only(t, beforeTimers, checkWithoutOptionalMigrations, "postgres", "mysql")
}

func checkWithoutOptionalMigrations(t *testing.T, version, kind string) {
	db := released(t, version, kind)
	expectOutput(t, db, "status", "timers: not checked")
	expectOutput(t, db, "send --topic fresh --key k --payload 1")
	expectOutput(t, db, "relay --route new --to stdout: --once", `"topic":"fresh"`, "timers and capture are unavailable", "migrate up")
	expectOutput(t, db, "erase --topic fresh --yes", "erased 1 message")
	expectOutput(t, db, "pause new")
	for command, want := range map[string]string{
		"doctor":             "Relays work, but timers and capture are unavailable",
		"list --state timer": "migrate up",
		"migrate status":     "_timers",
	} {
		_, stdout, stderr := programs.Run(t, programs.Environment(t), programs.Postrider, append(strings.Fields(command), "--db", db)...)
		if !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s on %s does not say %q:\n%s%s", command, kind, want, stdout, stderr)
		}
	}
}
