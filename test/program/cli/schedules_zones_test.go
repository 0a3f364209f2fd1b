package cli_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// zoneData returns the variable for a host on which Vancouver is always so many hours from UTC.
func zoneData(t *testing.T, hours int32) string {
	file := append([]byte("TZif"), make([]byte, 32)...)
	for _, field := range []int32{1, 2, hours * 60 * 60} { // one kind of time, with a name of two bytes
		file = binary.BigEndian.AppendUint32(file, uint32(field))
	}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "America"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, dir, "America/Vancouver", string(file)+"\x00\x00X\x00")
	return "ZONEINFO=" + dir
}

func TestHostsWithDifferentZoneDataRunATimeOnce(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		t, s := d.T, newScheduled(d)
		early, late := zoneData(t, -7), zoneData(t, -8)
		at := time.Now().Add(-3 * time.Hour).Truncate(time.Minute).UTC()
		expression := at.Add(-7 * time.Hour).Format("4 15 * * *")
		once := "relay --once" + s.config(fmt.Sprintf("schedules: [{topic: cleanup, cron: %q, time_zone: America/Vancouver}]", expression))
		on := func(host, command string) {
			args := append(strings.Fields(command), "--db", d.URL)
			if code, out, said := programs.Run(t, append(programs.Environment(t), host), programs.Postrider, args...); code != 0 {
				t.Fatalf("%s: exit code %d\n%s%s", command, code, out, said)
			}
		}
		on(early, once)
		s.miss()
		on(early, once)
		on(late, "status --check --once")
		on(late, once)
		if got, want := s.got.String(), `{"at":"`+at.Format(time.RFC3339)+`"}`; got != want {
			t.Errorf("the runs are %s, want %s", got, want)
		}
	})
}
