package compat

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/programs"
)

// A route keeps its recorded settings. Its erased messages are never sent, not even by a replay, and
// the others arrive in order. testdata/make/bc988bd0.go describes the route.
func TestReleasedErasuresAndRouteSettings(t *testing.T) {
	sampleSince(t, third, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		var routes []admin.RouteStatus
		if err := json.Unmarshal([]byte(succeed(t, db, "route", "list", "--json")), &routes); err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(routes, func(r admin.RouteStatus) bool {
			return r.Name == "customers" && r.OnFailure == "hold" && slices.Equal(r.Destinations, []string{"mem://customers"})
		}) {
			t.Errorf("the route customers has lost its settings: %+v", routes)
		}

		code, out, errs := programs.Run(t, programs.Environment(t), programs.Postrider, "replay", "--route", "customers", "--topic", "customers", "--yes", "--db", db)
		if code != 1 || !strings.Contains(out+errs, "it is erased") {
			t.Errorf("replay of an erased message: exit code %d\n%s%s", code, out, errs)
		}
		broker := serve(t, db, "customers")
		awaitStates(t, openAdmin(t, db), admin.Filter{Route: "customers", Topic: "customers"}, states{"sent": 4, "discarded": 2})
		var got []string
		for _, m := range broker.Messages("customers") {
			got = append(got, string(m.Payload))
		}
		if want := []string{"3", "5", "6"}; !slices.Equal(got, want) {
			t.Errorf("the payloads %q were sent, want %q", got, want)
		}
	}, anyStore("mysql")...)
}
