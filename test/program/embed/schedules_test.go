package embed_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/program"
)

func TestAnEmbeddedRelayHasTheSchedulesOfItsFile(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	to, got := newReceiver(t, accept)
	c, err := settings(to, "database: "+s.url+"\nschedules: [{topic: orders, cron: '@yearly'}]")
	must(t, err)
	result, err := program.RunOnce(unhurried(t), c, program.Options{Logger: quiet})
	if err != nil || result.Sent != 0 || result.NextDue.IsZero() {
		t.Fatalf("%+v, %v", result, err)
	}
	_, err = s.pool.Exec(t.Context(), "UPDATE postrider.cron SET reached = reached - interval '2 years'")
	must(t, err)
	result, err = program.RunOnce(unhurried(t), c, program.Options{Logger: quiet})
	if err != nil || result.Sent != 1 || !strings.Contains(got.String(), `-01-01T00:00:00Z"}`) {
		t.Fatalf("%+v, %v: %s", result, err, got)
	}
}
