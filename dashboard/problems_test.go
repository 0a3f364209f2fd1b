package dashboard

import (
	"testing"

	"github.com/postrider/postrider/admin"
)

func TestTitleOfUnroutedMessages(t *testing.T) {
	s := &admin.Status{Routes: []admin.RouteStatus{{Name: "shop", Topics: []string{"s*"}}}}
	for topic, want := range map[string]string{"sms": "Messages of topic sms were never sent", "mail": "No route takes topic mail"} {
		if p := new(Dashboard).problem(s, admin.Finding{Kind: admin.KindUnrouted, Topic: topic}); p.Title != want {
			t.Errorf("%q, want %q", p.Title, want)
		}
	}
}
