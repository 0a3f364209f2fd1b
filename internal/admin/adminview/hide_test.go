package adminview

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
)

func TestHideErrorKeepsOnlyTheWordsOfRelaysAndBrokers(t *testing.T) {
	for _, c := range []struct{ to, text, want string }{
		{"kafka://broker/orders", "no leader", "no leader"},
		{"https://hooks.example", errortext.WebhookAnswer("404 Not Found", "anna"), errortext.WebhookAnswer("404 Not Found", Hidden)},
		{"", "no customer anna", Hidden},
		{"the billing service", "no customer anna", Hidden},
		{"handler:h", "no customer anna", Hidden},
		{"handler:h", "waits for anna", Hidden},
		{"handler:h", "anna: " + errortext.WebhookAnswer("404 Not Found", ""), Hidden},
		{"handler:h", "", ""},
	} {
		var route admin.RouteStatus
		route.Add(admin.ShardStatus{To: c.to})
		got := HideError(&route, waits.None, c.text)
		if again := HideError(&route, waits.None, got); got != c.want || again != got {
			t.Errorf("to %q, %q becomes %q and then %q, want %q", c.to, c.text, got, again, c.want)
		}
	}
}
