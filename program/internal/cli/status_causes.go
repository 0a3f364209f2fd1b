package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/texts"
)

const (
	// statusCounts is about how many failures status groups, and statusLines how many groups and
	// keys it prints.
	statusCounts = 10_000
	statusLines  = 5
	// mostHolders is how many failed messages a route may have for status to count the messages behind
	// them. Each costs a query.
	mostHolders = 200
	// causesTimeout is how long status waits for the groups and the keys.
	causesTimeout = 3 * time.Second
)

// causes is what status adds about failed and blocked messages.
type causes struct {
	Failures    *admin.Groups      `json:"failures,omitempty"`
	BlockedKeys *admin.BlockedKeys `json:"blocked_keys,omitempty"`
	Error       string             `json:"causes_error,omitempty"`

	held []string // lines about the blocked messages that need an operator
}

// readCauses returns no error, because the status itself has worked.
func (o *office) readCauses(ctx context.Context, s *admin.Status) (c causes) {
	ctx, cancel := context.WithTimeout(ctx, causesTimeout)
	defer cancel()
	has := func(state outbox.State) bool {
		return slices.ContainsFunc(s.Routes, func(r admin.RouteStatus) bool { n, _ := r.Count(state); return n > 0 })
	}
	var groupsErr, keysErr error
	if has(outbox.StateFailed) || has(outbox.StateRetrying) {
		var all admin.Groups
		if all, groupsErr = o.Groups(ctx, admin.Filter{}, func(g admin.Groups) bool { return g.Messages < statusCounts }); len(all.Groups) > 0 {
			c.Failures = &all
		}
	}
	if has(outbox.StateBlocked) {
		var all admin.BlockedKeys
		if all, keysErr = o.BlockedKeys(ctx, admin.KeyQuery{Limit: statusLines}); keysErr == nil && all.Total > 0 {
			c.BlockedKeys = &all
		}
	}
	if !o.json && !o.p.inFleet {
		c.held = o.heldLines(ctx, s)
	}
	if err := cmp.Or(groupsErr, keysErr); err != nil {
		c.Error = texts.Error(err)
	}
	return c
}

// heldLines says for each route how many blocked messages are behind failed ones. A release would free
// exactly those. It leaves out a route that it cannot count.
func (o *office) heldLines(ctx context.Context, s *admin.Status) (lines []string) {
	for i := range s.Routes {
		r := &s.Routes[i]
		failed, _ := r.Count(outbox.StateFailed)
		blocked, capped := r.Count(outbox.StateBlocked)
		if failed == 0 || failed > mostHolders || blocked == 0 || capped || len(lines) == statusLines {
			continue
		}
		release, err := o.Act(ctx, admin.Request{Action: admin.Release, Filter: admin.Filter{Route: r.Name}, DryRun: true})
		if n := min(release.Behind, blocked); err == nil {
			lines = append(lines, fmt.Sprintf("%s: %s of %s %s until you act on a failed message", subject(r),
				phrase.Number(n), phrase.Count(blocked, "blocked message"), phrase.Choose(n, "waits", "wait")))
		}
	}
	return lines
}

func (o *office) printCauses(c causes, s *admin.Status) error {
	var errs []error
	if c.Failures != nil {
		errs = append(errs, printLines(o.p.Stdout, ""), o.printGroups(*c.Failures, statusLines, false, s.At))
	}
	if c.BlockedKeys != nil {
		errs = append(errs, printLines(o.p.Stdout, ""), o.printKeys(*c.BlockedKeys, false, s), printLines(o.p.Stdout, c.held...))
	}
	if c.Error != "" {
		errs = append(errs, printLines(o.p.Stdout, "", "The failure causes and blocked keys could not be read completely: "+texts.Safe(c.Error)))
	}
	return cmp.Or(errs...)
}
