// Package delivery checks that routine changes of the configuration lose no message.
package delivery

import (
	"os"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// n is the number of messages of each topic.
var n = testsize.Pick(40, 10_000)

var plain outbox.Message

// once sends what is due, and then deletes what is old.
const once = "relay --once "

func expect(d *deployment.Deployment, what string, got, want int) {
	d.T.Helper()
	if got != want {
		d.T.Fatalf("%s: %d, want %d", what, got, want)
	}
}

// follow runs the command that status advises.
func follow(d *deployment.Deployment, command string) {
	d.T.Helper()
	d.Run(1, "status --check", "postrider "+command+" ")
	d.Run(0, command+" --yes")
}
