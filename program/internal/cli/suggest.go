package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/display"
)

// on returns the filter with another route and other states.
func (f filterFlags) on(route string, states ...outbox.State) filterFlags {
	f.Route, f.State = route, nil
	for _, state := range states {
		f.State = append(f.State, string(state))
	}
	return f
}

// command returns the words of the operator's command with another filter. It leaves out --yes, because
// the operator has not confirmed the other messages.
func (a *actFlags) command(r *admin.Request, filter filterFlags) []string {
	words := append([]string{string(r.Action)}, filter.words()...)
	add := func(given bool, word string) {
		if given {
			words = append(words, word)
		}
	}
	add(r.SendEarly, "--now")
	add(r.IncludeExpired, "--include-expired")
	add(r.Force, "--force")
	add(a.By != "", cmdline.Flag("by", a.By))
	add(a.Note != "", cmdline.Flag("note", a.Note))
	add(a.DryRun, "--dry-run")
	return words
}

// suggest returns an indented line with a complete command and its comment.
func (o *office) suggest(words []string, comment string) string {
	return "    " + display.Safe(o.config.Command(strings.Join(words, " ")+"    # "+comment))
}

// failedElsewhere warns about a discard that cancels messages on routes that would still send them, and
// gives a command for each choice. result comes from a dry run.
func (a *actFlags) failedElsewhere(o *office, r *admin.Request, result admin.Result) []string {
	lines := adminview.FailedElsewhere(result.Counts)
	if lines == nil {
		return nil
	}
	for _, route := range slices.Sorted(maps.Keys(result.FailedOn)) {
		lines = append(lines, o.suggest(a.command(r, a.on(route, result.FailedOn[route]...)), "only where it has failed"))
	}
	if !a.DryRun {
		lines = append(lines, o.suggest(append(a.command(r, a.filterFlags), "--yes"), "on all routes"))
	}
	return lines
}

// usualStates are the states that each action selects without --state.
var usualStates = map[admin.Action]string{
	admin.Retry:   "failed",
	admin.Release: "failed",
	admin.Discard: "retrying, blocked, scheduled and failed",
	admin.Replay:  "sent",
}

// explainNoMatch returns the lines that follow an action that has found no message.
func (a *actFlags) explainNoMatch(ctx context.Context, o *office, r *admin.Request) []string {
	lines := o.otherMatches(ctx, adminview.OtherMatches, r.Filter, func(m adminview.Match) []string {
		if m.Allows(r.Action) {
			return a.command(r, a.on(m.Route, m.State))
		}
		return listCommandFor(a.on(m.Route, m.State))
	})
	if lines != nil && len(r.Filter.States) == 0 && len(a.Messages) == 0 {
		lines = slices.Insert(lines, 0, "Without --state, "+string(r.Action)+" selects only "+usualStates[r.Action]+" messages.")
	}
	return lines
}

func listCommandFor(f filterFlags) []string { return append([]string{"list"}, f.words()...) }

// matchSearch is adminview.OtherMatches, or a part of it.
type matchSearch func(context.Context, *admin.Admin, admin.Filter) ([]adminview.Match, error)

// otherMatches lists the states and routes in which the rest of a filter matches, each with a command.
func (o *office) otherMatches(ctx context.Context, search matchSearch, f admin.Filter, command func(adminview.Match) []string) []string {
	matches, err := search(ctx, o.Admin, f)
	if err != nil { // the command itself has worked
		return []string{"Could not search the other states and routes: " + display.Safe(display.Error(err))}
	}
	if len(matches) == 0 {
		return nil
	}
	lines := []string{"Messages in another state or on another route match the rest of the filter:"}
	for _, m := range matches {
		words, comment := command(m), m.String()
		if adminview.KindOf(m.State).DiscardDeletes && words[0] == string(admin.Discard) {
			comment += ": this cannot be undone"
		}
		lines = append(lines, o.suggest(words, comment))
	}
	return lines
}
