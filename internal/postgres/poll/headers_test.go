package poll_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Headers that nobody can send fail their own message. It may have been enqueued
// before the database refused them.
func TestHugeHeadersFailTheirMessage(t *testing.T) {
	testsize.Slow(t)
	o := newOutboxRig(t, openPool(t), "huge headers", 1, "route")
	o.exec(`INSERT INTO {s}.log_0 (id, topic, headers, payload) VALUES (gen_random_uuid(), 't', json_build_object('n', repeat('x', 20000000)), '')`)
	_, stop := o.startRelay()
	o.enqueue(10, "t")
	o.await("the others arrive", func() bool { return o.missing("route") == 0 })
	o.await("it has failed", func() bool {
		return o.count(`SELECT count(*) FROM {s}.parked WHERE state = 'failed' AND error LIKE '%headers have 20000001 bytes%'`) == 1
	})
	if err := stop(); err != nil {
		t.Error(err)
	}
	if text := o.log.String(); strings.Contains(text, "lease") {
		t.Errorf("the relay says\n%s", text)
	}
}
