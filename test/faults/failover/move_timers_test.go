package failover

import (
	"os"
	"regexp"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

const scheduleTwoTimers = `SELECT postrider.schedule(topic => 'orders', payload => '{}', key => key, not_before => now() + interval '1 day')
	FROM unnest(ARRAY['1', '2']) AS key`

func TestTheStepsForAMoveCopyTimers(t *testing.T) {
	t.Parallel()
	m := newMove(t, 0)
	m.old.exec(scheduleTwoTimers, saveDueSchedule)
	m.shell(block(t, "operate/move.md", "With logical replication", "sh"))
	m.next.await(`(SELECT count(*) = 2 FROM postrider.timer) AND EXISTS (TABLE postrider.cron)`)
}

func TestTheStepsForAnotherSchemaMoveTimers(t *testing.T) {
	t.Parallel()
	s := newServer(t, pgtest.Server(t))
	s.postrider(0, "migrate", "up")
	s.postrider(0, "migrate", "up", "--schema", "outbox", "--shards", "16")
	s.exec(scheduleTwoTimers)

	page, err := os.ReadFile("../../../docs/guide/django.md")
	must(t, err)
	s.exec(string(regexp.MustCompile("WITH moved AS [^`]+").Find(page)))
	s.await(`(SELECT count(*) = 0 FROM postrider.timer) AND (SELECT count(*) = 2 FROM outbox.timer)`)
}
