package delivery

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

// A trigger raises the server's error, because only root can make a small disk.
func TestStatusFailsAtOnceIfARelayFindsTheDiskFull(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		expectFullDisk(deployment.New(t, pgtest.Database(t)),
			"CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'",
			"CREATE TRIGGER fail BEFORE INSERT ON @parked EXECUTE FUNCTION fail()")
	})
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		for _, table := range []string{"parked", "log_0"} { // the sequencer writes the second
			t.Run(table, func(t *testing.T) {
				t.Parallel()
				expectFullDisk(deployment.New(t, mysqltest.URL(mysqltest.Database(t, f))),
					"CREATE TRIGGER fail BEFORE INSERT ON @"+table+" FOR EACH ROW SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114")
			})
		}
	})
}

func expectFullDisk(d *deployment.Deployment, statements ...string) {
	d.Run(0, "migrate up --shards 1")
	d.Start(d.Config("notify: mail"))
	for _, statement := range statements {
		d.Exec(statement)
	}
	d.Enqueue(1, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "mail")
	d.Await("the status has an error", func() bool {
		status := d.Status()
		return slices.ContainsFunc(status.Findings(time.Hour), func(f admin.Finding) bool {
			return f.Bad && strings.Contains(fmt.Sprint(f.Next), "enlarge")
		})
	})
}
