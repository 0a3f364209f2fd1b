package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/inboxes"
	"github.com/postrider/postrider/program/internal/verify"
)

type verifyCommand struct {
	adminFlags
	Route          string        `placeholder:"NAME" help:"Route that delivers to the consumer. Required if there are several."`
	Consumer       string        `required:"" placeholder:"NAME" help:"The consumer's name in its inbox."`
	Inbox          string        `placeholder:"URL" help:"Inbox URL: postgres://user@host:5432/name, mysql://user@host:3306/name, sqlite:PATH, redis://host:6379/0 or dynamodb://TABLE."`
	InboxSchema    string        `placeholder:"NAME" help:"PostgreSQL schema of the inbox (default: postrider)."`
	InboxRetention string        `placeholder:"DURATION" help:"How long the inbox keeps its records, such as 30d, or keep (default: the route's inbox_retention)."`
	InboxTimeout   time.Duration `default:"15s" placeholder:"DURATION" help:"Timeout for connecting to the inbox, and for each lookup (default: 15s)."`
	rangeFlags
	Ignore  []string      `sep:"none" placeholder:"TYPE" help:"A message type that the consumer ignores. Repeat it for several."`
	Grace   time.Duration `default:"1m" placeholder:"DURATION" help:"Report messages as missing once the consumer has handled none of them for this long (default: 1m)."`
	MaxWait time.Duration `default:"10m" placeholder:"DURATION" help:"How long to wait for a consumer that is catching up (default: 10m)."`
	Limit   int           `default:"50" placeholder:"N" help:"Maximum number of missing messages to list (default: 50). All are counted and replayed."`
	Check   bool          `help:"Exit with 1 if a message is missing, undecided or unrouted, or its replay is still waiting."`
	Replay  bool          `help:"Resend the missing messages. Every subscriber of the route receives them, out of order."`
	expiredFlag
	Force bool `help:"Replay even if the inbox has no record of this consumer."`
	Yes   bool `short:"y" help:"Skip the confirmation prompt."`
	byFlags
}

func (*verifyCommand) Help() string {
	return `Compares the messages that a route has sent with a consumer's inbox, and lists those that the consumer never handled. Run it while the consumer is running. It is read-only without --replay.

Unsent messages, and those older than the inbox's retention, do not count as missing. If the consumer subscribes to only some topics, give them with --topic. --since also selects messages that were scheduled for that time or later.

Ignored types have no inbox record, and are counted separately. Those of a handler are known. For a consumer behind a broker, give them with --ignore.

If the configuration file lists the consumer, it supplies the route, inbox, topics, ignored types, start and retention.

Examples:

  postrider verify --consumer billing
  postrider verify --route orders --consumer billing --inbox postgres://billing@db.example/billing
  postrider verify --route orders --consumer mail --inbox dynamodb://postrider_inbox --topic 'orders.*' --check
  postrider verify --route orders --consumer billing --inbox sqlite:billing.db --replay`
}

// check checks the flags that need no database.
func (v *verifyCommand) check() (verify.Check, error) {
	c := verify.Check{Route: v.Route, Consumer: v.Consumer, Grace: v.Grace, MaxWait: v.MaxWait, Limit: v.Limit, Ignores: v.Ignore, IncludeExpired: v.IncludeExpired}
	errs := []error{checkLimit("--limit", v.Limit)}
	if v.Consumer == "" || !utf8.ValidString(v.Consumer) {
		errs = append(errs, errors.New("--consumer: give the name that the consumer passes to its inbox"))
	}
	if v.Grace < 0 || v.MaxWait < 0 {
		errs = append(errs, errors.New("--grace and --max-wait must not be negative"))
	}
	var err error
	if strings.EqualFold(v.InboxRetention, "keep") {
		c.Remembers = verify.Forever
	} else if v.InboxRetention != "" {
		if c.Remembers, err = syntax.ParseDuration(v.InboxRetention); err != nil || c.Remembers <= 0 {
			errs = append(errs, fmt.Errorf("--inbox-retention %q: use a duration such as 720h, or keep", v.InboxRetention))
		}
	}
	if v.InboxTimeout <= 0 {
		errs = append(errs, errors.New("--inbox-timeout must be positive"))
	}
	if slices.Contains(v.Topic, "") {
		errs = append(errs, fmt.Errorf("--topic: %w", adminview.ErrEmpty))
	}
	return c, errors.Join(errs...)
}

func (v *verifyCommand) Run(p *process, ctx context.Context) error {
	c, err := v.check()
	if err != nil {
		return advice.Usage(err, "")
	}
	if v.Replay && !v.Yes && !p.Terminal { // said now, and not after the grace period
		return advice.Usage(errors.New("--replay asks first, but there is no terminal to ask you"), "remove --replay to list the messages, or add --yes")
	}
	return inEachShard(p, ctx, &v.adminFlags, v.Replay, func(ctx context.Context, o *office) error {
		if err := v.complete(ctx, o, &c); err != nil {
			return err
		}
		at, err := v.applySettings(o.config, &c)
		if err != nil {
			return err
		}
		at.Timeout = v.InboxTimeout
		inbox, err := inboxes.Open(ctx, at)
		if err != nil {
			return err
		}
		defer inbox.Close()
		line := p.progress()
		c.Inbox, c.Progress = inbox, line.show
		var run *verify.Run
		err = o.unlessResharded(ctx, func() (err error) { // or the report would count moved messages as deleted
			run, err = verify.Compare(ctx, c)
			return err
		})
		if line.clear(); err != nil {
			return err
		}
		return v.finish(ctx, o, run, inbox, line)
	})
}

// complete adds to the check what depends on the database.
func (v *verifyCommand) complete(ctx context.Context, o *office, c *verify.Check) error {
	layout, err := o.Layout(ctx)
	if err != nil {
		return err
	}
	if c.Filter, err = parseFilter(v.text(), layout.Now); err != nil {
		return err
	}
	selected, err := topics.Patterns(adminview.Topics(&c.Filter))
	if err != nil {
		return advice.Usage(err, "select its messages with a pattern, or by key")
	}
	for i := range selected {
		selected[i] = strings.TrimSpace(selected[i])
	}
	c.Since, c.Until = c.Filter.Since, c.Filter.Until
	c.Takes = func(topic string) bool { return selected == nil || topics.Match(selected, topic) }
	switch named := slices.Collect(maps.Keys(v.named(o.config))); {
	case c.Route != "":
	case len(named) == 1:
		c.Route = named[0]
	case len(layout.Routes) == 0:
		return fmt.Errorf("%w: no relay has served a route yet", admin.ErrNoRoute)
	case len(layout.Routes) > 1:
		return advice.Usage(fmt.Errorf("there are several routes: %q", layout.Routes), "choose the consumer's route with --route")
	default:
		c.Route = layout.Routes[0]
	}
	c.Store = admin.WithCurrentNames(o.store)
	return v.checkTopics(ctx, o, c.Route, selected)
}

// checkTopics refuses a topic that the route does not send. A check of it would never find anything.
func (v *verifyCommand) checkTopics(ctx context.Context, o *office, route string, selected []string) error {
	status, err := o.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	if err != nil {
		return err
	}
	for _, topic := range selected {
		if r := status.Route(route); r != nil && topics.Outside(topic, r.Topics) {
			return advice.Usage(fmt.Errorf("--topic %q: route %s subscribes only to %q", topic, route, r.Topics), "correct the topic, or choose another route")
		}
	}
	return nil
}

// finish prints the result, and replays the missing messages if the operator wants that.
func (v *verifyCommand) finish(ctx context.Context, o *office, run *verify.Run, inbox *inboxes.Inbox, line *progressLine) (err error) {
	if !o.json {
		if err := v.print(o, &run.Report, inbox.String()); err != nil {
			return err
		}
	}
	var done *verify.Replayed
	if v.Replay && run.Missing > 0 {
		if err = v.checkConsumer(ctx, o.p, run, inbox, line); err == nil {
			done, err = v.replay(ctx, o.p, run)
		}
		line.clear()
	}
	if o.json {
		err = errors.Join(err, printJSON(o.p.Stdout, struct {
			verify.Report
			Inbox    string           `json:"inbox"`
			Replayed *verify.Replayed `json:"replayed,omitempty"`
		}{run.Report, inbox.String(), done}))
	} else if done != nil {
		paused := o.pauses(ctx, admin.Replay, map[string]int64{run.Route: int64(done.Changed)})
		err = errors.Join(err, printLines(o.p.Stdout, append(replayedLines(done, run.Missing), paused...)...))
	}
	checkFails := v.Check && (run.Failed() || run.Undecided > 0)
	replaySkipped := done != nil && done.Changed < run.Missing
	if err == nil && (checkFails || replaySkipped) {
		return &advice.AlreadySaid{Err: errors.New("messages are missing or undecided")}
	}
	return err
}

// checkConsumer refuses a replay for a consumer that the inbox has never seen. Its name is probably
// misspelled, and then every message looks missing.
func (v *verifyCommand) checkConsumer(ctx context.Context, p *process, run *verify.Run, inbox *inboxes.Inbox, line *progressLine) error {
	if run.Handled > 0 || v.Force {
		return nil
	}
	known, searchErr := inbox.HasConsumer(ctx, run.Consumer)
	if !known { // the search may be incomplete or forbidden, unlike a lookup by id
		var err error
		known, err = run.InboxHasAnyMessage(ctx)
		line.clear()
		if err != nil {
			return err
		}
	}
	if !known {
		refusal := fmt.Errorf("nothing was replayed: no record of consumer %q was found in the inbox, so it might process all messages twice", run.Consumer)
		return advice.Usage(errors.Join(refusal, searchErr), "check --consumer and --inbox. If the consumer really has handled none of the messages, add --force")
	}
	fmt.Fprintln(p.Stderr, "warning: the inbox has none of the compared messages. If it has deleted their records, the consumer handles them twice: check --inbox-retention.")
	return nil
}

func (v *verifyCommand) replay(ctx context.Context, p *process, run *verify.Run) (*verify.Replayed, error) {
	fmt.Fprintf(p.Stderr, "warning: every subscriber of route %s gets these messages again, out of order. A subscriber without an inbox handles them twice.\n", display.Safe(run.Route))
	if planned := run.Preview(); !v.Yes && planned.Changed > 0 {
		if err := p.confirm("replay "+phrase.Count(planned.Changed, "message"), "", countLines(planned.Counts(), int64(planned.SkippedExpired))...); err != nil {
			return nil, err
		}
	}
	done, err := run.Replay(ctx, v.who(), v.Note)
	return &done, err
}

// named returns the consumer's settings on each route that names it.
func (v *verifyCommand) named(c *config.Config) map[string]config.Consumer {
	on := map[string]config.Consumer{}
	for i := range c.Routes {
		r := &c.Routes[i]
		if j := slices.IndexFunc(r.Consumers, func(c config.Consumer) bool { return c.Name == v.Consumer }); j >= 0 {
			on[r.Name] = r.Consumers[j]
		}
	}
	return on
}

// applySettings takes what the flags leave open from the consumer's settings. It returns where the inbox is.
func (v *verifyCommand) applySettings(settings *config.Config, c *verify.Check) (at inboxes.Address, err error) {
	at = inboxes.Address{URL: v.Inbox, Schema: v.InboxSchema}
	named, ok := v.named(settings)[c.Route]
	if !ok {
		if at.URL == "" {
			err = advice.Usage(fmt.Errorf("the configuration has no consumer %q on route %q", v.Consumer, c.Route), "correct the name, or pass the URL of the consumer's inbox with --inbox")
		}
		return at, err
	}
	if at.URL == "" {
		at = inboxes.Address{URL: named.Inbox.Reveal(), Schema: cmp.Or(at.Schema, named.InboxSchema)}
	}
	c.Remembers = cmp.Or(c.Remembers, named.InboxRetention)
	c.Start = named.Since
	c.Ignores = slices.Concat(c.Ignores, named.Ignore)
	if v.Topic == nil {
		c.Takes, err = topics.Matcher(named.Topics)
	}
	return at, err
}

// print prints the verdict, the counts, and the missing messages.
func (v *verifyCommand) print(o *office, r *verify.Report, inbox string) error {
	if err := o.p.printVerdicts(verdictLines(o.config, r, inbox)...); err != nil || r.Missing == 0 {
		return err
	}
	t := newTable(o.p.Stdout)
	t.row()
	t.row("MISSING", "TOPIC", "FIRST ENQUEUED", "LAST ENQUEUED")
	for _, g := range r.Groups {
		t.row(strconv.Itoa(g.Count), cmp.Or(cell(g.Topic, 60, false), "(all others)"), g.First.Format(time.RFC3339), g.Last.Format(time.RFC3339))
	}
	t.row()
	t.row("REF", "ENQUEUED", "TOPIC", "KEY", "TYPE", "ID")
	for _, m := range r.Messages {
		t.row(m.Place.String(), m.CreatedAt.Format(time.RFC3339), cell(m.Topic, 40, false), cell(m.Key, 40, false), cell(m.Type, 30, false), m.ID.String())
	}
	if more := r.Missing - len(r.Messages); more > 0 {
		t.row(fmt.Sprintf("and %d more: raise --limit to see them", more))
	}
	if !v.Replay {
		t.row()
		t.row(whyMissing(r) + " To send exactly these messages again, add --replay.")
	}
	return t.flush()
}

// whyMissing says where to look for the cause.
func whyMissing(r *verify.Report) string {
	if r.Handler {
		return "An earlier worker may have ignored their types. Only types that all present workers ignore are left out."
	}
	return "First check the consumer's log and its dead letters. If it ignores their types, give those with --ignore."
}

// verifyVerdicts returns each problem with its next step, or says that there is none.
func verifyVerdicts(c *config.Config, r *verify.Report) (lines []string) {
	route, consumer := display.Safe(r.Route), display.Safe(r.Consumer)
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if r.Missing > 0 {
		say(display.VerdictError+" consumer %s has not handled %s that route %s has sent", consumer, phrase.Count(r.Missing, "message"), route)
	}
	if r.Unrouted > 0 {
		say(display.VerdictError+" route %s has skipped %s, because it did not subscribe to their topics at the time. They are unrouted, and still in the outbox", route, phrase.Count(r.Unrouted, "message"))
		say("    %s", display.Safe(c.Command("status    # shows how to send or discard them")))
	}
	if r.Replaying > 0 {
		say(display.VerdictError+" route %s has %s waiting to be sent, which consumer %s has not handled", route, phrase.Count(r.Replaying, "replay"), consumer)
		say("    %s", display.Safe(c.Command("status    # shows why the route has not sent them")))
	}
	sent := "everything that route " + route + " has sent"
	if r.Ignored > 0 {
		sent += ", except the types that it ignores"
	}
	switch {
	case r.Failed():
	case r.Compared == 0:
		say(display.VerdictNote+" nothing to compare: route %s has no stored message with these topics in this time range", route)
	case r.Undecided+r.Unknown > 0:
		say(display.VerdictNote+" no message is known to be missing, but %s could not be verified", phrase.Count(r.Undecided+r.Unknown, "message"))
	case r.Waiting > 0:
		say(display.VerdictNote+" consumer %s has handled %s, but the route has not sent %s yet", consumer, sent, phrase.Count(r.Waiting, "message"))
	default:
		say(display.VerdictWell+" Consumer %s has handled %s.", consumer, sent)
	}
	if r.LookBackExceeded {
		say(display.VerdictNote+" only %s from before --since were searched for scheduled messages. Remove --since to compare all", phrase.Count(verify.LookBack, "message"))
	}
	return lines
}

func verdictLines(c *config.Config, r *verify.Report, inbox string) []string {
	lines := verifyVerdicts(c, r)
	if r.Compared == 0 {
		return lines
	}
	lines = append(lines, "",
		fmt.Sprintf("Compared %s since %s with the inbox in %s:", phrase.Count(r.Compared, "message"), r.Oldest.Format(time.RFC3339), display.Safe(inbox)))
	add := func(n int, what string) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("  %*d %s", len(strconv.Itoa(r.Compared)), n, what))
		}
	}
	add(r.Handled, "handled")
	add(r.Missing, "missing")
	add(r.Ignored, "ignored")
	add(r.Unrouted, "unrouted")
	add(r.Replaying, "replaying: not sent again yet")
	add(r.Waiting, "not sent yet: waiting, scheduled or failed")
	add(r.NotSent-r.Unrouted-r.Replaying-r.Waiting, "not sent: expired or discarded")
	add(r.Unknown, "unknown: erased, deleted meanwhile, older than the inbox's records (inbox_retention), or from before the route's topics changed")
	if r.Behind {
		add(r.Undecided, "undecided: the consumer is still catching up. Run this again later, or raise --max-wait")
	} else {
		add(r.Undecided, fmt.Sprintf("undecided: one run can recheck at most %d messages. Choose fewer with --since, --until or --topic", verify.MaxSuspects))
	}
	if r.Handled == 0 && r.Missing > 0 {
		lines = append(lines, display.VerdictNote+" the inbox has no record of any of these messages. Check --consumer and --inbox, and that the consumer is running")
	}
	return lines
}

func replayedLines(done *verify.Replayed, missing int) []string {
	lines := []string{"", "replay: changed " + phrase.Count(done.Changed, "message")}
	if done.AuditID != 0 {
		lines[1] += fmt.Sprintf(" (audit entry %d). Run verify again after a relay has sent them.", done.AuditID)
	}
	lines = append(lines, countLines(done.Counts(), int64(done.SkippedExpired))...)
	if done.Forgotten > 0 {
		lines = append(lines, phrase.Count(done.Forgotten, "message")+" skipped: too old for the consumers' inboxes to detect a duplicate. postrider replay --force sends them anyway, and consumers may then handle them twice")
	}
	if left := missing - done.Changed - done.Forgotten - done.SkippedExpired; left > 0 {
		lines = append(lines, phrase.Count(left, "message")+" not replayed: run verify again")
	}
	return lines
}
