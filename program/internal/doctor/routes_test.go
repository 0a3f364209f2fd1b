package doctor

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

// Settings that add a topic only get a warning before their deployment. Afterwards, starting a relay
// does not help the topic's stranded messages.
func TestUnroutedMessagesAreAnErrorOnceARouteTakesTheirTopic(t *testing.T) {
	for stored, isError := range map[string]bool{"mail": false, "s*": true} {
		f := facts{Patient: patient(1, nil)}
		f.Config.Routes[0].Topics = []string{"mail", "s*"}
		f.status.is = admin.Status{Routes: []admin.RouteStatus{{Name: "r0", Topics: []string{stored}}}, Unrouted: []admin.Unrouted{{Topic: "sms", Messages: 3}}}
		if isError {
			f.status.is.Unrouted[0].Route = "r0"
		}
		found := checkRoutes(&f)
		if !slices.ContainsFunc(found, func(f Result) bool { return f.Name == "topics" && (f.Level == levelError) == isError }) {
			t.Errorf("the stored route takes %s: %+v", stored, found)
		}
	}
}
