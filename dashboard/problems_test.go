package dashboard

import (
	"testing"

	"github.com/postrider/postrider/admin"
)

func TestTitleOfUnroutedMessages(t *testing.T) {
	s := &admin.Status{Routes: []admin.RouteStatus{{Name: "shop", Topics: []string{"s*"}}}}
	for route, want := range map[string]string{"shop": "Route shop has not sent messages of topic sms", "": "No route takes topic sms"} {
		if p := new(Dashboard).problem(s, admin.Finding{Kind: admin.KindUnrouted, Route: route, Topic: "sms"}); p.Title != want {
			t.Errorf("%q, want %q", p.Title, want)
		}
	}
}
