package fleet

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/programs"
)

// withTo starts a relay of the fleet whose route comes from --to.
func (r *rig) withTo(to string, args ...string) relay {
	p := programs.Start(r.t, programs.Environment(r.t), programs.Postrider, append([]string{"relay", "--databases-folder", r.folder, "--home-database", r.names[0],
		"--lease", "2s", "--http", "127.0.0.1:0", "--to", to, "--route", "all"}, args...)...)
	p.End(0) // no signal: it may end by itself
	return relay{p, p.Said("http=")}
}

func (r relay) refuses(t *testing.T, text string) {
	t.Helper()
	if code, said := r.Code(), r.Output.String(); code != 2 || !strings.Contains(said, text) || !strings.Contains(said, "add --change-route") || strings.Contains(said, `"topic"`) {
		t.Fatalf("exit code %d, want a refusal with %q:\n%s", code, text, said)
	}
}

// rank is lowest for the relay that gets the database. All versions must compute the same ranks.
func rank(relay, database string) string {
	sum := sha256.Sum256([]byte(database + "\x00" + relay))
	return string(sum[:])
}

// A relay that prints ends, whether it starts before or after one that sends.
func TestStdoutLeavesAFleetThatSends(t *testing.T) {
	t.Parallel()
	r := newRig(t, 4, 2*time.Second)
	printer := r.withTo("stdout:")
	r.served(1, r.names, printer)
	// The ranking depends on random names. A relay that gets no database records nothing.
	var sender relay
	programs.Eventually(t, "a relay that sends gets a database", nil, func() error {
		sender = r.relay()
		if name := sender.Said(" name="); slices.ContainsFunc(r.names, func(database string) bool {
			return rank(name, database) < rank(printer.Said(" name="), database)
		}) {
			return nil
		}
		sender.Stop()
		return errors.New("the relay that prints comes first in all")
	})
	printer.refuses(t, "route all sends to redis://")
	r.served(1, r.names, sender)
	r.withTo("stdout:").refuses(t, "route all sends to redis://")
	r.flows("afterwards", r.names...)
}

// narrow gives the route a single topic in the settings, and records that in some databases.
func (r *rig) narrow(names ...string) {
	settings, err := os.ReadFile(r.settings)
	must(r.t, err)
	must(r.t, os.WriteFile(r.settings, []byte(strings.Replace(string(settings), "topics: ['**']", "topics: [load]", 1)), 0o644))
	for _, name := range names {
		p := r.relay("--db", name)
		p.shows(r.t, "/metrics", `postrider_shards_held{route="all"} 4`)
		p.Stop()
	}
}

// --to leaves a database whose route it would change to the others.
func TestToInAFleet(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, 2*time.Second)
	r.narrow(r.names[1])
	first := r.withTo(r.to)
	first.shows(t, "/readyz", fmt.Sprintf("database %s: refused: --to would change route all", r.names[1]))
	r.flows("beside", r.names[0])
	if first.Ended() {
		t.Fatal("the relay has ended, although a database is left")
	}
	r.relay()
	r.flows("by the other", r.names[1])
}

func TestToEndsIfItWouldChangeEveryDatabase(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, 2*time.Second)
	r.narrow(r.names...)
	r.withTo(r.to).refuses(t, "all topics instead of load")
	r.withTo(r.to, "--change-route")
	r.flows("changed", r.names...)
}
