package restore

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/awsrig"
)

// Transaction ids pass 2^32, where the system column xmin begins again at 3. Nothing is lost or
// repeated, and the relay still tells new rows from old ones with the same numbers.
func TestTransactionIDsPass32Bits(t *testing.T) {
	t.Parallel()
	dir := folder(t)
	first := server(t, dir, nil)
	programs := bin(t, first)
	if err := execute(t.Context(), first.URL("postgres"), `VACUUM FREEZE`); err != nil {
		t.Fatal(err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	// The ids begin 4096 before the end. pg_xact needs a file for them (PostgreSQL documentation, pg_resetwal).
	serverProgram(t, programs, dir, nil, "pg_resetwal", "--next-transaction-id=4294963200", "--oldest-transaction-id=4294963200", filepath.Join(dir, "data"))
	write(t, filepath.Join(dir, "data", "pg_xact", "0FFF"), strings.Repeat("\x00", 256<<10))

	s := newShop(t, awsrig.New(t), server(t, dir, nil).URL("postgres"))
	s.postrider("migrate", "up")
	s.start()
	before := s.enqueue(100)
	s.arrive(before)
	s.stop()
	s.exec(`DO $$ BEGIN ASSERT pg_current_xact_id() < '4294967296'; END $$`)
	s.ages(4096)
	s.exec(`TRUNCATE postrider.log_0, postrider.log_1 RESTART IDENTITY`)
	after := s.enqueue(200)
	s.start()
	s.arrive(after)
	s.healthy()
	s.stop()
	s.only(before, after)
}
