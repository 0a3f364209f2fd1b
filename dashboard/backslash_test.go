package dashboard

import (
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/memstore"
)

func TestListsTakeABackslashBeforeAStarAsAPatternButActionsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWith(t, `App\Events\*`, outbox.Message{Topic: `App\Events\Paid`})
		time.Sleep(time.Second)
		d := start(t, Config{Store: memstore.NewAdmin(store)})

		topic := "topic=" + url.QueryEscape(`App\Events\*`)
		shows(t, d, "GET /messages?"+topic, `App\Events\Paid`)
		shows(t, d, "GET /api/v1/messages?"+topic, `App\\Events\\Paid`)
		shows(t, d, `POST /api/v1/actions {"action":"discard","filter":{"states":["pending"],"topic":"App\\Events\\*"}}`, `"matched":0`, `App\\Events\\**`)

		page := "GET /" + strings.TrimPrefix(ask(d, "POST /actions?state=pending&"+topic+" action=discard").Header().Get("Location"), "./")
		shows(t, d, page, "There is nothing to discard", `App\Events\**`)
		if strings.Contains(ask(d, page).Body.String(), "other-matches") {
			t.Error("the page suggests an action that would also match nothing")
		}
	})
}
