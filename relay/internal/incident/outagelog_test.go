package incident

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestLastLineIsTrueAfterAShortRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		errs := NewDestinationErrors("sqs://orders")
		log := NewOutageLog(slog.New(slog.NewTextHandler(&out, nil)), "destination", errs, func() bool { return true })
		fail := func() {
			err := outbox.Refused(errors.New("403"))
			errs.Add("", err, time.Now())
			log.Begin("", err, time.Now())
		}
		for range 2 {
			fail()
			log.End("", time.Now())
		}
		fail()
		log.Close()
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if last := lines[len(lines)-1]; !strings.Contains(last, "destination unavailable") || strings.Contains(last, "destinations=") {
			t.Errorf("the log:\n%s", out.String())
		}
	})
}
