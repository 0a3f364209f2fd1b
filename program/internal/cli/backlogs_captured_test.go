package cli

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
)

func TestBacklogHintsOfACapturedTable(t *testing.T) {
	o := &office{config: &config.Config{}}
	s := &admin.Status{
		Routes:   []admin.RouteStatus{{Name: "search", Topics: []string{"products"}}},
		Captured: []admin.CapturedTable{{Topic: "products"}},
	}
	for tenant, unwanted := range map[string]string{"postrider-backfill": "discard", "": "spelling"} {
		var out strings.Builder
		o.p = &process{}
		o.p.Stdout = &out
		backlog := storage.Backlog{Route: "search", TenantHeader: "tenant", Tenants: []storage.BacklogEntry{{Name: tenant, Messages: 500}}}
		if err := o.printBacklogs(s, []storage.Backlog{backlog}, true); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "500+") || strings.Contains(out.String(), unwanted) {
			t.Errorf("the tenant %q gets:\n%s", tenant, &out)
		}
	}
}
