package reshard

import (
	"context"
	"database/sql"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func (s *shop) dump() (file string) {
	file = filepath.Join(s.t.TempDir(), "dump")
	if out, err := exec.CommandContext(s.t.Context(), "pg_dump", "--format=custom", "--file="+file, s.url(superuser)).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return file
}

// restoreOver ignores the exit code, because the new shards keep pg_restore from dropping the types.
func (s *shop) restoreOver(file string) {
	out, _ := exec.CommandContext(s.t.Context(), "pg_restore", "--clean", "--if-exists", "--dbname="+s.url(superuser), file).CombinedOutput()
	if !strings.Contains(string(out), "errors ignored on restore") {
		s.t.Fatalf("%s", out)
	}
	s.pool.Reset()
}

func (s *shop) directPath(shards int) path {
	return s.sqlPath("DirectSQL", func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		return outbox.NewWriter(pgstore.DirectSQL{Shards: shards}).Enqueue(ctx, tx, m)
	})
}

// errorsOfStatus returns those about the message tables.
func (s *shop) errorsOfStatus() []admin.Finding {
	status, err := pgstore.NewAdmin(s.connect(s.url(operator)), pgstore.DefaultSchema).Status(s.t.Context(), admin.StatusOptions{})
	s.must(err)
	return slices.DeleteFunc(status.Found, func(f admin.Finding) bool { return !f.Bad || f.Kind != admin.KindLog })
}

func TestARestoreOverAReshardLosesNothing(t *testing.T) {
	t.Parallel()
	for _, dumped := range []int{4, 8} {
		t.Run(fmt.Sprint("a dump of ", dumped, " shards"), func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.run(owner, fmt.Sprint("reshard --yes --shards ", dumped))
			s.write(s.functionPath(), "shared")
			dump := s.dump()
			s.run(owner, "reshard --shards 16 --yes")
			s.write(s.functionPath(), "undone")
			s.restoreOver(dump)

			s.writeOnEachPath()
			s.expectStored()

			stranded := s.directPath(16)
			s.write(stranded, "stranded")
			s.write(stranded, "stranded")
			named := fmt.Sprintf("the tables of shards %d to 15, the type split_into_16_shards", dumped)
			code, stdout, _ := programs.Run(t, programs.Environment(t), programs.Postrider, s.arguments(operator, "status --check")...)
			if code != 1 || !strings.Contains(strings.Join(strings.Fields(stdout), " "), named) {
				t.Fatalf("status --check: exit code %d\n%s", code, stdout)
			}
			s.expectEnd(s.startToEnd(owner, "reshard --shards 16 --yes"), 1, "postrider status")

			found := s.errorsOfStatus()
			if len(found) != 1 {
				t.Fatalf("%+v", found)
			}
			_, err := s.connect(s.url(owner)).Exec(t.Context(), found[0].Mend)
			s.must(err)
			if found := s.errorsOfStatus(); len(found) > 0 {
				t.Fatalf("after the repair: %+v", found)
			}
			s.expectStored()
			if err := stranded.write(t.Context(), []message{s.message("stranded")}); err == nil {
				t.Error("a producer can still use the undone number")
			}

			s.run(owner, "reshard --shards 16 --yes")
			s.finish(s.startRelay("--source poll"))
		})
	}
}
