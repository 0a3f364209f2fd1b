package dashboard

import (
	"testing"
	"testing/synctest"

	"github.com/postrider/postrider/internal/testkit/memstore"
)

// Without a route, the list also has the discarded unrouted messages, which the status does not count.
func TestTheCountOfDiscardedMessagesSaysWhatItCovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Store: memstore.NewAdmin(memstore.New(memstore.Options{Shards: 1}))})
		shows(t, d, "GET /messages?state=discarded", `<b data-figure="discarded">0</b> on routes</a>`)
	})
}
