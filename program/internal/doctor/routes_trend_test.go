package doctor

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

func TestADrainingBacklogIsAWarningThatSaysToWait(t *testing.T) {
	now := time.Now()
	f := facts{Patient: patient(1, nil)}
	f.status.is = admin.Status{At: now, Routes: []admin.RouteStatus{{
		Name: "r0", Pending: 9000, OldestPending: now.Add(-time.Hour), Trend: &admin.Trend{PerSecond: -100, SecondsLeft: 90},
	}}}
	found := checkRoutes(&f)
	last := found[len(found)-1]
	if last.Level != levelWarning || !strings.Contains(last.Text, "done in about 1m30s") || !strings.HasPrefix(strings.Join(last.Mend, " "), "Wait.") {
		t.Errorf("%+v", found)
	}
}

func TestEachRouteKeepsItsResultIfManyShareAProblem(t *testing.T) {
	now := time.Now()
	f := facts{Patient: patient(1, nil)}
	f.status.is = admin.Status{At: now}
	for i := range 8 {
		route := admin.RouteStatus{Name: "r" + strconv.Itoa(i), Orphaned: true, Pending: 1, OldestPending: now.Add(-time.Hour)}
		f.status.is.Routes = append(f.status.is.Routes, route)
	}
	levels := map[string]string{}
	for _, result := range checkRoutes(&f) {
		levels[result.Name] = result.Level
	}
	for _, route := range f.status.is.Routes {
		if levels["route "+route.Name] != levelError {
			t.Errorf("no error for route %s among %v", route.Name, levels)
		}
	}
}
