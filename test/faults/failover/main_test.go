// Package failover switches from one PostgreSQL server to another, without waiting for the relays to
// notice: by promoting a standby, and by logical replication. It runs the built postrider program.
package failover

import (
	"flag"
	"os"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) {
	// Mostly these tests wait, so more of them fit than there are processors.
	flag.Parse()
	if err := flag.Set("test.parallel", "3"); err != nil {
		panic(err)
	}
	os.Exit(programs.Main(m, programs.Postrider))
}
