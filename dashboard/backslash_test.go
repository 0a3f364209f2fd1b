package dashboard

import (
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

func TestListsAndActionsTakeABackslashBeforeAStarAsAPattern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWith(t, `App\Events\*`, outbox.Message{Topic: `App\Events\Paid`})
		time.Sleep(time.Second)
		d := start(t, Config{Store: memstore.NewAdmin(store)})

		topic := "topic=" + url.QueryEscape(`App\Events\*`)
		shows(t, d, "GET /messages?"+topic, `App\Events\Paid`)
		shows(t, d, "GET /api/v1/messages?"+topic, `App\\Events\\Paid`)
		shows(t, d, `POST /api/v1/actions {"action":"discard","filter":{"states":["pending"],"topic":"App\\Events\\*"}}`, `"matched":1`)
	})
}
