package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

// actFlags are the flags of all actions on messages.
type actFlags struct {
	adminFlags
	filterFlags
	byFlags
	DryRun bool `help:"List and count the messages without changing them."`
	Yes    bool `short:"y" help:"Skip the confirmation prompt."`
}

type expiredFlag struct {
	IncludeExpired bool `help:"Also send messages that are past their expiry."`
}

type retryCommand struct {
	actFlags
	expiredFlag
	Now bool `help:"Send discarded messages immediately, even if they are not yet due."`
}

func (*retryCommand) Help() string {
	return `Retries failed messages now, and resets their attempt count. With --state or message IDs, it also retries retrying, expired and discarded messages, and pending ones that were postponed. Without --route, the command applies to all routes.

A message that blocks its key keeps its place. Any other may have been overtaken by later messages of its key, and can then overwrite newer data. The command says so before it changes anything, and in a terminal it asks. --dry-run marks these messages.

A discarded message that is not yet due is scheduled again. Messages past their expiry are skipped. IDs, --state expired and --include-expired remove the expiry instead, even if it has not passed yet.

Examples:

  postrider retry 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90 --note 'queue created'
  postrider retry --state failed --yes
  postrider retry --route orders --since 2h --dry-run
  postrider retry --route orders --state discarded --key 4711`
}

func (r *retryCommand) Run(p *process, ctx context.Context) error {
	return r.act(p, ctx, admin.Request{Action: admin.Retry, SendEarly: r.Now, IncludeExpired: r.IncludeExpired})
}

type releaseCommand struct{ actFlags }

func (*releaseCommand) Help() string {
	return `A failed message blocks the later messages of its key, unless the route has on_failure: release. This command unblocks them. The failed message stays failed. If you retry it later, it arrives after them.

With --state retrying, it also takes messages that list shows as blocking their keys, after ten attempts. They fail at once.

Example:

  postrider release --route orders --key 4711`
}

func (r *releaseCommand) Run(p *process, ctx context.Context) error {
	return r.act(p, ctx, admin.Request{Action: admin.Release})
}

type discardCommand struct{ actFlags }

func (*discardCommand) Help() string {
	return `Cancels retrying, blocked, scheduled and failed messages, and unblocks the messages behind them. Those are sent before any replacement that you enqueue. With --state or message IDs, it also discards pending, expired and unrouted messages. A message in flight may still arrive.

Without --route, it discards on all routes. If a message has failed on one route and another would still send it, the command asks first. Scripts then need --route or --yes.

To undo it, run retry --state discarded before retention deletes the messages. That does not restore their order. Messages that no route has taken stay discarded for routes that get their topic later. To undo that, add the topic to a route, and run both replay --state skipped and retry --state discarded.

Timers are selected only with --state timer. Discarding deletes them, and cannot be undone.

Examples:

  postrider discard --route orders 2/4711 --note 'account closed'
  postrider discard --route orders --key 4711 --dry-run
  postrider discard --key 4711 --state pending,scheduled
  postrider discard --state unrouted --topic odrers
  postrider discard --state timer --key 4711 --type payment.overdue`
}

func (d *discardCommand) Run(p *process, ctx context.Context) error {
	return d.act(p, ctx, admin.Request{Action: admin.Discard})
}

type replayCommand struct {
	actFlags
	expiredFlag
	Force bool `help:"Also replay messages that inboxes may have forgotten. Consumers may process them twice."`
}

func (*replayCommand) Help() string {
	return `Resends sent messages that are still stored, in no particular order. Inboxes deduplicate them. Messages older than the route's inbox_retention need --force, and those past their expiry need --include-expired or their IDs.

With --state unrouted or skipped, it sends messages from before the route subscribed to their topic. These keep their not_before and expires, and their key order unless the route has order: none.

Without --route, a message is resent on every route that has sent it.

Examples:

  postrider replay --route search --since 24h --dry-run
  postrider replay --route search --since 24h --yes --note 'index was lost'
  postrider replay --route notify --state unrouted --topic sms`
}

func (r *replayCommand) Run(p *process, ctx context.Context) error {
	return r.act(p, ctx, admin.Request{Action: admin.Replay, Force: r.Force, IncludeExpired: r.IncludeExpired})
}

// act does the requested action on the messages that the flags select.
func (a *actFlags) act(p *process, ctx context.Context, request admin.Request) error {
	return inOffice(p, ctx, &a.adminFlags, !a.DryRun, func(ctx context.Context, o *office) error {
		layout, err := o.Layout(ctx)
		if err != nil {
			return err
		}
		if request.Filter, err = parseFilter(a.text(), layout.Now); err != nil {
			return err
		}
		request.DryRun, request.By, request.Note = a.DryRun, a.who(), a.Note
		request.Wide = len(request.Filter.States) > 0
		mayHitOtherRoutes := request.Action == admin.Discard && a.Route == "" && len(layout.Routes) > 1
		mayAsk := !a.Yes && (len(a.Messages) == 0 || mayHitOtherRoutes)
		if !a.DryRun && (mayAsk || request.Action == admin.Retry) {
			if request.Among, err = a.mayAct(ctx, o, request); err != nil {
				return err
			}
		}
		return a.carryOut(ctx, o, request, layout)
	})
}

// mayAct asks the operator to confirm an action on more than one message that a filter selects, a discard
// that loses more than it names, or a retry of an overtaken message. A script only gets a warning for the
// last. It returns the messages that the question or the warning was about.
func (a *actFlags) mayAct(ctx context.Context, o *office, request admin.Request) (*admin.Found, error) {
	request.DryRun = true
	result, err := o.actWithProgress(ctx, request)
	if err != nil {
		return nil, err
	}
	isBulk := len(a.Messages) == 0 && result.Matched > 1
	overtaken := adminview.Overtaken(result.Counts)
	asks := isBulk || adminview.NeedsConsent(&request.Filter, result.Counts) || overtaken != nil && o.p.Terminal
	if a.Yes || !asks {
		return result.Found, printLines(o.p.Stderr, overtaken...)
	}
	what := string(request.Action) + " " + phrase.Count(result.Matched, adminview.Noun(request.Filter))
	if result.CauseText != "" {
		what += " (" + display.Safe(result.CauseText) + ")"
	}
	details := append(countLines(result.Counts, result.SkippedExpired), adminview.Effects(request.Action, result.Counts)...)
	details = append(details, adminview.Freed(request.Action, result.Behind, true)...)
	details = append(details, overtaken...)
	next := "use --dry-run to list them, or --yes to do it"
	if warning := a.failedElsewhere(o, &request, result); warning != nil {
		details, next = append(details, warning...), "use --route to choose one route, or --yes to discard on all of them"
		if !isBulk {
			what = "discard on " + phrase.Count(len(result.Counts.Routes), "route")
		}
	}
	return result.Found, o.p.confirm(what+andBehind(result, "free"), next, details...)
}

// confirm asks the operator a question. It returns an error if the answer is no, or if
// nobody can answer. The details are printed first.
func (p *process) confirm(what, next string, details ...string) error {
	if err := printLines(p.Stderr, details...); err != nil {
		return err
	}
	if !p.Terminal {
		return advice.Usage(fmt.Errorf("this would %s, but there is no terminal to ask you", what), next)
	}
	fmt.Fprintf(p.Stderr, "%s? [y/N] ", what)
	answer, err := bufio.NewReader(io.LimitReader(p.Stdin, 4096)).ReadString('\n')
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
		return nil
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read the answer: %w", err)
	}
	return advice.Usage(errors.New("nothing was changed"), next)
}

// carryOut does the action or its dry run, and prints the result.
func (a *actFlags) carryOut(ctx context.Context, o *office, request admin.Request, layout admin.Layout) error {
	var out actPrinter = &actTable{w: o.p.Stdout, layout: layout, dry: request.DryRun, noun: adminview.Noun(request.Filter), command: o.config.Command}
	if o.json {
		out = &actJSON{w: o.p.Stdout}
	}
	listed := 0
	request.Each = func(m admin.Touched) {
		out.each(m)
		listed++
	}
	result, err := o.actWithProgress(ctx, request)
	if printing := out.end(result, err != nil); err == nil {
		err = printing
	}
	if err == nil && !o.json {
		err = printLines(o.p.Stdout, a.notes(ctx, o, &request, result, listed)...)
	}
	switch {
	case err != nil && result.Changed > 0:
		return fmt.Errorf("%s stopped after changing %s: %w", request.Action, phrase.Count(result.Changed, adminview.Noun(request.Filter)), err)
	case err != nil:
		return err
	case result.Matched == 0, !result.DryRun && result.Changed == 0:
		return &advice.AlreadySaid{Err: errors.New("nothing was changed")}
	case len(result.NotFound) > 0:
		return &advice.AlreadySaid{Err: errors.New("not all messages were found")}
	case result.Forgotten > 0:
		return &advice.AlreadySaid{Err: errors.New("not all messages are sent again")}
	}
	return nil
}

// notes returns the lines that follow a result. listed counts the messages that matched, including skipped ones.
func (a *actFlags) notes(ctx context.Context, o *office, request *admin.Request, result admin.Result, listed int) []string {
	lines := adminview.Freed(request.Action, result.Behind, request.DryRun)
	if request.DryRun {
		lines = append(lines, adminview.Overtaken(result.Counts)...)
	}
	switch {
	case listed == 0:
		return a.explainNoMatch(ctx, o, request)
	case request.DryRun && adminview.KindOf(request.Filter.States...).DiscardDeletes:
		return adminview.Effects(request.Action, result.Counts)
	case len(result.FailedOn) > 0 && request.DryRun:
		return append(lines, a.failedElsewhere(o, request, result)...)
	case len(a.Messages) > 0 && len(result.Counts.Routes) > 1:
		lines = append(lines, "Without --route, "+string(request.Action)+" applies to every route of a message.")
	}
	if result.Changed > 0 && request.Action != admin.Discard {
		lines = append(lines, o.pauses(ctx, request.Action, result.Counts.Routes)...)
	}
	return lines
}

// actWithProgress does an action, and shows in a terminal how far it has come.
func (o *office) actWithProgress(ctx context.Context, request admin.Request) (admin.Result, error) {
	line := o.p.progress()
	defer line.clear()
	if request.Each != nil && (o.json || request.DryRun) && o.p.isScreen(o.p.Stdout) {
		return o.Act(ctx, request) // the list of messages shows the progress
	}
	if each := request.Each; each != nil {
		request.Each = func(m admin.Touched) {
			if m.Left != "" { // it is printed
				line.clear()
			}
			each(m)
		}
	}
	noun := adminview.Noun(request.Filter)
	request.Progress = func(r admin.Result) error {
		if r.DryRun {
			line.show("counted %d %ss", r.Matched, noun)
		} else {
			line.show("%s: %d %ss so far (Ctrl-C stops)", r.Action, r.Changed, noun)
		}
		return nil
	}
	return o.Act(ctx, request)
}
