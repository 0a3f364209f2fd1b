package adminview

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/stored"
)

func TestHideErrorKeepsOnlyTheWordsOfRelaysAndBrokers(t *testing.T) {
	const outage = stored.WaitsForDestination + "mail" + stored.BeforeError
	for _, c := range []struct{ to, text, want string }{
		{"kafka://broker/orders", "no leader", "no leader"},
		{"https://hooks.example", stored.WebhookAnswer("404 Not Found", "anna"), stored.WebhookAnswer("404 Not Found", Hidden)},
		{"", "no customer anna", Hidden},
		{"the billing service", "no customer anna", Hidden},
		{"handler:h", "no customer anna", Hidden},
		{"handler:h", "waits for anna", Hidden},
		{"handler:h", "anna: " + stored.WebhookAnswer("404 Not Found", ""), Hidden},
		{"handler:h", "anna: snoozed for 1m30s: anna", "snoozed for 1m30s: " + Hidden},
		{"handler:h", "anna: " + stored.PartlyCommitted + ": anna", Hidden + "; " + stored.PartlyCommitted},
		{"handler:h", "snoozed for 10s: anna " + stored.NoFunction + " anna", "snoozed for 10s: " + stored.NoFunction + " " + Hidden},
		{"handler:h", outage + "anna", outage + Hidden},
		{"handler:h", stored.WaitsAmongRefused + "anna", stored.WaitsAmongRefused + Hidden},
		{"handler:h", stored.WaitsInBacklog, stored.WaitsInBacklog},
		{"handler:h", stored.CallSucceeded, stored.CallSucceeded},
		{"handler:h", coverage.DroppedError, coverage.DroppedError},
		{"handler:h", coverage.WaitsError, coverage.WaitsError},
		{"handler:h", "", ""},
	} {
		var route admin.RouteStatus
		route.Add(admin.ShardStatus{To: c.to})
		got := HideError(&route, c.text)
		if again := HideError(&route, got); got != c.want || again != got {
			t.Errorf("to %q, %q becomes %q and then %q, want %q", c.to, c.text, got, again, c.want)
		}
	}
}
