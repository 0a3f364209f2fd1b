package cli

import (
	"cmp"
	"fmt"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/program/internal/texts"
)

// printBacklogs prints an empty line and the keys and tenants with the largest backlog, or nothing.
func (o *office) printBacklogs(all []admin.Backlog, wide bool) error {
	if len(all) == 0 {
		return nil
	}
	if err := printLines(o.p.Stdout, ""); err != nil {
		return err
	}
	t := newTable(o.p.Stdout)
	t.row("LARGEST BACKLOG", "ROUTE", "UNSENT")
	var hints []string
	for _, b := range all {
		route := texts.Safe(b.Route)
		for _, e := range b.Keys {
			t.row("key "+cell(e.Name, 40, wide), route, fmt.Sprintf("%d+", e.Messages))
		}
		for _, e := range b.Tenants {
			name := "no tenant"
			if e.Name != "" {
				name = "tenant " + cell(e.Name, 40, wide)
			}
			t.row(name, route, fmt.Sprintf("%d+", e.Messages))
		}
		if b.SuggestOrderNone {
			hints = append(hints, "route "+route+`: its destination keeps no order; set "order: none" to send a key's messages in parallel`)
		} else if len(b.Keys) > 0 {
			hints = append(hints, "route "+route+": the messages of a key are sent in order; finer keys are faster")
		}
		if len(b.Tenants) == 1 && b.Tenants[0].Name == "" {
			hints = append(hints, "route "+route+": these messages lack the tenant header; check the spelling of tenant_header")
		}
	}
	return cmp.Or(t.flush(), printLines(o.p.Stdout, hints...))
}
