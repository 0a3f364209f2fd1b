package cli

import (
	"context"
	"sync"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/overview"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/texts"
)

// handlings asks the inboxes of a message's consumers, all at the same time.
func (o *office) handlings(ctx context.Context, d *admin.Detail) (all []overview.Handling) {
	set := consumers.New(o.config.Routes)
	defer set.Close()
	for _, r := range d.Routes {
		for _, name := range set.Names(r.Route) {
			all = append(all, overview.Handling{Route: r.Route, Consumer: name})
		}
	}
	var asking sync.WaitGroup
	for i, h := range all {
		asking.Go(func() { all[i] = set.Handling(ctx, h.Route, h.Consumer, &d.Message) })
	}
	asking.Wait()
	return all
}

func (o *office) printDetailJSON(ctx context.Context, d *admin.Detail) error {
	return printJSON(o.p.Stdout, struct {
		admintext.Message
		Consumers []overview.Handling `json:"consumers,omitempty"`
	}{admintext.MessageOf(d), o.handlings(ctx, d)})
}

func (o *office) printHandlings(all []overview.Handling) error {
	if len(all) == 0 {
		return nil
	}
	lines := []string{""}
	for _, h := range all {
		lines = append(lines, texts.Safe("route "+h.Route+": "+h.Text(stamp)))
	}
	return printLines(o.p.Stdout, lines...)
}
