// Package frozen freezes relays and commands while they hold locks, and servers while programs connect.
package frozen

import (
	"flag"
	"os"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // the tests mostly wait. The command line wins
	os.Exit(programs.Main(m, programs.Postrider))
}
