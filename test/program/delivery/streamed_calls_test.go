package delivery

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

// Each discard revokes the lease of a streaming relay during long calls. Only a discarded call is cancelled, and no
// message runs twice.
func TestDiscardsDuringLongCallsOfAStreamingRelay(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d, hook := deployment.New(t, pgtest.Server(t).URL("postgres")), longcalls.New(t)
	d.Run(0, "migrate up --shards 1")
	relay := d.Start("--source wal --lease 1m " + hook.Route("default"))
	metrics := "http://" + relay.Said(" http=") + "/metrics"
	discard := func(name string, meanwhile func()) { longcalls.Discard(t, programs.Postrider, d.URL, name, meanwhile) }
	start := func(keys ...string) {
		d.Await("the relay streams", func() bool { return hasMetric(t, metrics, "postrider_wal_streaming 1") })
		for _, key := range keys {
			hook.Hold(key + ".1")
			d.Write(longcalls.Messages(key+".1", key+".2", key+".3"))
			hook.AwaitStart(key + ".1")
		}
	}

	var running, want []string
	rounds := testsize.Pick(2, 20)
	for round := range rounds {
		key := func(kind string) string { return fmt.Sprint(kind, round) }
		long, ends, fails, left, held := key("long"), key("ends"), key("fails"), key("left"), key("held")
		start(long, ends, fails, left)
		discard(long+".2", func() { // their settle finds the lease revoked
			hook.Accept(ends + ".1")
			hook.Refuse(fails + ".1")
		})
		hook.AwaitStart(ends+".3", fails+".3")

		start(held) // unlike the call of left, it runs under the shard's lease
		discard(left+".1", func() {})
		hook.AwaitStart(left + ".3")
		discard(held+".1", func() { d.Write(longcalls.Messages(key("other") + ".1")) })
		hook.AwaitStart(held + ".3")
		hook.AwaitCancel(left+".1", held+".1")

		hook.Expect(long + ".1")
		hook.Accept(running...) // of the round before
		running = []string{long + ".1"}
		want = append(want, fmt.Sprintf("%s.1 %[1]s.3", long), fmt.Sprintf("%s.1 %[1]s.2 %[1]s.3", ends), fmt.Sprintf("%s.1 %[1]s.2 %[1]s.3", fails),
			fmt.Sprintf("%s.1(cancelled) %[1]s.2 %[1]s.3", left), fmt.Sprintf("%s.1(cancelled) %[1]s.2 %[1]s.3", held))
	}
	hook.Accept(running...)
	d.Await("all is sent", func() bool { return d.Count("--state pending,retrying,blocked") == 0 })
	relay.Stop()
	hook.Expect(want...)
	if failed, discarded := d.Count("--state failed"), d.Count("--state discarded"); failed != rounds || discarded != 3*rounds {
		t.Errorf("%d messages have failed and %d are discarded, want %d and %d", failed, discarded, rounds, 3*rounds)
	}
}

func hasMetric(t *testing.T, url, line string) bool {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(text), "\n"+line+"\n")
}
