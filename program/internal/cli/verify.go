package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/duration"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/inboxes"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/program/internal/verify"
	"github.com/postrider/postrider/relay"
)

type verifyCommand struct {
	adminFlags
	Route          string        `placeholder:"NAME" help:"The route that sends to the consumer. Needed if there are several."`
	Consumer       string        `required:"" placeholder:"NAME" help:"The consumer's name in its inbox."`
	Inbox          string        `placeholder:"URL" help:"Where the inbox is: postgres://user@host:5432/name, mysql://user@host:3306/name, sqlite:PATH, redis://host:6379/0 or dynamodb://TABLE."`
	InboxSchema    string        `placeholder:"NAME" help:"PostgreSQL schema of the inbox (postrider)."`
	InboxRetention string        `placeholder:"DURATION" help:"How long this inbox remembers a message, or keep for ever (the route's inbox_retention)."`
	Topic          []string      `placeholder:"TOPIC" help:"The topics that the consumer takes, separated by commas. Patterns such as billing.* work, too (all of the route)."`
	Since          string        `placeholder:"TIME" help:"Only messages enqueued at, or scheduled for, this time or later: 90m (ago), 2d, 2026-11-30 or 2026-11-30T16:00:00Z."`
	Until          string        `placeholder:"TIME" help:"Only messages enqueued before this time."`
	Grace          time.Duration `default:"1m" placeholder:"DURATION" help:"Messages are missing if the consumer handles none of them for this long (1m)."`
	MaxWait        time.Duration `default:"10m" placeholder:"DURATION" help:"How long to wait for a consumer that is catching up (10m)."`
	Limit          int           `default:"50" placeholder:"N" help:"How many missing messages to name (50). All are counted and replayed."`
	Check          bool          `help:"End with exit code 1 if a message is missing or unrouted, or its replay is still waiting."`
	Replay         bool          `help:"Send the missing messages again. Every subscriber of the route gets them, out of order."`
	Yes            bool          `short:"y" help:"Do not ask before the replay."`
	byFlags
}

func (*verifyCommand) Help() string {
	return `Compares what a route has sent with a consumer's inbox, and lists what the consumer has never handled. Without --replay it only reads. Run it while the consumer runs.

A message is never called missing if it waits, has failed or was discarded, or if the inbox may have forgotten it.

If the settings name the consumer, they give its route, inbox, topics, start and retention.

Examples:

  postrider verify --consumer billing
  postrider verify --route orders --consumer billing --inbox postgres://billing@db.example/billing
  postrider verify --route orders --consumer mail --inbox dynamodb://postrider_inbox --topic 'orders.*' --check
  postrider verify --route orders --consumer billing --inbox sqlite:billing.db --replay`
}

// check checks the flags that need no database.
func (v *verifyCommand) check() (verify.Check, error) {
	c := verify.Check{Route: v.Route, Consumer: v.Consumer, Grace: v.Grace, MaxWait: v.MaxWait, Limit: v.Limit}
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
		if c.Remembers, err = duration.Parse(v.InboxRetention); err != nil || c.Remembers <= 0 {
			errs = append(errs, fmt.Errorf("--inbox-retention %q: write a time such as 720h, or keep", v.InboxRetention))
		}
	}
	taken := []string{"**"}
	if v.Topic != nil {
		taken = nil
		for _, topic := range v.Topic {
			taken = append(taken, strings.TrimSpace(topic))
		}
	}
	if c.Takes, err = relay.Matcher(taken); err != nil {
		errs = append(errs, fmt.Errorf("--topic: %w", err))
	}
	return c, errors.Join(errs...)
}

func (v *verifyCommand) Run(p *process, ctx context.Context) error {
	c, err := v.check()
	if err != nil {
		return advice.Usage(err, "")
	}
	if v.Replay && !v.Yes && !p.Terminal { // said now, and not after the grace period
		return advice.Usage(errors.New("--replay asks first, but there is no terminal to ask you"), "leave out --replay to list the messages, or add --yes")
	}
	return inOffice(p, ctx, &v.adminFlags, v.Replay, func(ctx context.Context, o *office) error {
		if err := v.complete(ctx, o, &c); err != nil {
			return err
		}
		at, err := v.applySettings(o.config, &c)
		if err != nil {
			return err
		}
		inbox, err := inboxes.Open(ctx, at)
		if err != nil {
			return err
		}
		defer inbox.Close()
		line := p.progress()
		c.Inbox, c.Progress = inbox, line.show
		run, err := verify.Compare(ctx, c)
		if line.clear(); err != nil {
			return err
		}
		return v.finish(ctx, o, run, inbox.String(), line)
	})
}

// complete adds to the check what depends on the database.
func (v *verifyCommand) complete(ctx context.Context, o *office, c *verify.Check) error {
	layout, err := o.Layout(ctx)
	if err != nil {
		return err
	}
	span, err := (&filterFlags{Since: v.Since, Until: v.Until}).filter(nil, layout.Now)
	if err != nil {
		return err
	}
	c.Since, c.Until = span.Since, span.Until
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
	c.Store = o.store
	return v.checkTopics(ctx, o, c.Route)
}

// checkTopics refuses a topic that the route does not send. A check of it would never find anything.
func (v *verifyCommand) checkTopics(ctx context.Context, o *office, route string) error {
	status, err := o.store.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	if err != nil {
		return err
	}
	for _, topic := range v.Topic {
		if r := status.Route(route); r != nil && topics.Outside(strings.TrimSpace(topic), r.Topics) {
			return advice.Usage(fmt.Errorf("--topic %q: route %s takes only %q", topic, route, r.Topics), "correct the topic, or choose another route")
		}
	}
	return nil
}

// finish prints the result, and replays the missing messages if the operator wants that.
func (v *verifyCommand) finish(ctx context.Context, o *office, run *verify.Run, inbox string, line *progressLine) (err error) {
	if !o.json {
		if err := v.print(o, &run.Report, inbox); err != nil {
			return err
		}
	}
	var done *verify.Replayed
	if v.Replay && run.Missing > 0 {
		done, err = v.replay(ctx, o.p, run)
		line.clear()
	}
	if o.json {
		err = errors.Join(err, printJSON(o.p.Stdout, struct {
			verify.Report
			Inbox    string           `json:"inbox"`
			Replayed *verify.Replayed `json:"replayed,omitempty"`
		}{run.Report, inbox, done}))
	} else if done != nil {
		paused := o.pauses(ctx, admin.Replay, map[string]int{run.Route: done.Changed})
		err = errors.Join(err, printLines(o.p.Stdout, append(replayedLines(done, run.Missing), paused...)...))
	}
	if err == nil && (v.Check && run.Failed() || done != nil && done.Changed < run.Missing) {
		return &advice.AlreadySaid{Err: errors.New("messages are missing")}
	}
	return err
}

func (v *verifyCommand) replay(ctx context.Context, p *process, run *verify.Run) (*verify.Replayed, error) {
	fmt.Fprintf(p.Stderr, "warning: every subscriber of route %s gets these messages again, out of order. One without an inbox handles them twice.\n", texts.Safe(run.Route))
	if !v.Yes {
		if err := p.confirm("replay "+texts.Count(run.Missing, "message"), ""); err != nil {
			return nil, err
		}
	}
	done, err := run.Replay(ctx, v.who(), v.Note)
	return &done, err
}
