package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// saveDueSchedule saves a yearly schedule as it is after a long absence.
const saveDueSchedule = `INSERT INTO postrider.cron VALUES ('cleanup', gen_random_uuid(), '0 0 1 1 *', 'UTC', 'default', '2020-01-01')`

// The standby has the schedule, but not its run. The relay keeps running.
func TestARunThatAFailoverHasLostComesAgainWithItsID(t *testing.T) {
	t.Parallel()
	p := newPair(t, round{Way: twoHosts, Lagging: true}, nil)
	p.old.exec(saveDueSchedule)
	p.lag()
	settings := filepath.Join(t.TempDir(), "postrider.yaml")
	text := fmt.Sprintf("routes: [{name: default, topics: ['**'], to: %q}]\nschedules: [{topic: cleanup, cron: '0 0 1 1 *'}]\n", p.to.to)
	must(t, os.WriteFile(settings, []byte(text), 0o600))
	programs.Start(t, programs.Environment(t), programs.Postrider, append([]string{"relay", "--http", "off", "--config", settings}, p.flags...)...)

	const runIsSent = `EXISTS (SELECT FROM postrider.messages WHERE state = 'sent')`
	p.old.await(runIsSent)
	lost := p.old.messages()
	must(t, p.old.Kill())
	must(t, p.next.Promote(t.Context()))
	p.next.await(runIsSent)
	if again := p.next.messages(); len(again) != 1 || again[0].ID != lost[0].ID || p.to.count(again).repeats == 0 {
		t.Errorf("the old server had %v, and the new one has %v", lost, again)
	}
}
