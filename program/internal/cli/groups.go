package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/texts"
)

// listGroups does the work of list --group.
func (o *office) listGroups(ctx context.Context, f admin.Filter, l *listCommand, now time.Time) error {
	line := o.p.progress()
	all, err := o.Groups(ctx, f, func(partial admin.Groups) bool {
		line.show("counted %d messages", partial.Messages)
		return true
	})
	line.clear()
	switch {
	case err != nil:
		return err
	case o.json:
		return printJSON(o.p.Stdout, all)
	case len(all.Groups) == 0:
		return printLines(o.p.Stdout, "no failures")
	}
	return o.printGroups(all, l.Limit, l.Wide, now)
}

// printGroups prints the largest groups. There must be at least one.
func (o *office) printGroups(all admin.Groups, most int, wide bool, now time.Time) error {
	t := newTable(o.p.Stdout)
	t.row("CAUSE", "ROUTE", "STATE", "CLASS", "MESSAGES", "FIRST", "LAST", "ERROR")
	rest := all.Messages
	for _, g := range all.Groups[:min(most, len(all.Groups))] {
		count := strconv.FormatInt(g.Count, 10)
		if all.Partial {
			count += "+"
		}
		t.row(g.Cause, texts.Safe(g.Route), texts.Safe(string(g.State)), texts.Safe(admintext.Class(g.Class)), count, ago(g.First, now, admin.Short), ago(g.Last, now, admin.Short), cell(g.Title(), 100, wide))
		rest -= g.Count
	}
	if err := t.flush(); err != nil {
		return err
	}
	var lines []string
	if rest > 0 {
		lines = append(lines, "with other causes: "+texts.Count(int(rest), "message"))
	}
	if all.Partial {
		lines = append(lines, "to count all: "+o.config.Command("list --group"))
	}
	if g := all.Groups[0]; g.State == outbox.StateFailed && g.Dropped == "" { // status has the steps for dropped messages
		lines = append(lines, texts.Safe("after you have fixed the first cause: "+o.config.Command("retry --route "+shellword.Quote(g.Route)+" --cause "+g.Cause)))
	}
	return printLines(o.p.Stdout, lines...)
}
