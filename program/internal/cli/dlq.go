package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
)

type dlqCommand struct {
	List    dlqList    `cmd:"" help:"List a broker's dead letters."`
	Redrive dlqRedrive `cmd:"" help:"Move dead letters back to their source queue or stream."`
}

// dlqFlags are the flags of all dlq commands.
type dlqFlags struct {
	Queue string `arg:"" help:"Queue or stream with the dead letters: sqs://orders-dead, amqp://host/vhost?queue=orders-dead, redis://host/0?stream=orders:dead."`
	JSON  bool   `help:"Print JSON."`
}

type dlqList struct {
	dlqFlags
	Most int `default:"50" placeholder:"N" help:"Maximum number of results (default: 50)."`
}

func (*dlqList) Help() string {
	return `Dead letters are messages that a consumer could not handle. Listing hides them briefly from other clients, and the broker counts it as a delivery.

Examples:

  postrider dlq list sqs://orders-dead
  postrider dlq list sqs://orders-dead --json | jq '.messages[].error'`
}

type dlqRedrive struct {
	dlqFlags
	To     string   `placeholder:"NAME" help:"Queue or stream of the same broker to move them to (default: where each came from)."`
	ID     []string `placeholder:"ID" help:"Only the message with this id, Postrider's or the broker's. Repeatable."`
	Topic  string   `placeholder:"TOPIC" help:"Only messages with this topic."`
	Key    string   `placeholder:"KEY" help:"Only messages with this key."`
	Type   string   `placeholder:"TYPE" help:"Only messages with this type."`
	Most   int      `placeholder:"N" help:"Maximum number to move (default: all)."`
	Rate   float64  `placeholder:"N" default:"100" help:"Rate limit in messages per second; 0 means unlimited (default: 100)."`
	DryRun bool     `help:"Only list the messages that would move."`
	Yes    bool     `short:"y" help:"Skip the confirmation prompt."`
}

func (*dlqRedrive) Help() string {
	return `First fix the cause. Each message is sent to its queue, then deleted from the dead letters. If the command is interrupted, run it again: a message may then arrive twice, but an inbox ignores the second one.

Examples:

  postrider dlq redrive sqs://orders-dead --rate 20
  postrider dlq redrive sqs://orders-dead --to orders --type order.created --dry-run
  postrider dlq redrive 'amqp://shop@rabbit.example/?queue=orders-dead&password_file=/run/secrets/rabbit'`
}

// openDeadLetters opens the place with the dead letters, and returns a function that closes
// it.
func openDeadLetters(ctx context.Context, text string) (inbox.DeadLetters, func() error, error) {
	d, err := config.ParseDestination(text)
	if err != nil {
		return nil, nil, advice.Usage(err, publishers.LetterForms)
	}
	letters, done, err := publishers.DeadLetters(ctx, d)
	if err != nil {
		// The message contains no secret, but its examples look like URLs with one. As a
		// config.Error it is not redacted.
		return nil, nil, advice.Usage(&config.Error{Problems: []config.Problem{{What: d.String() + ": " + err.Error()}}}, publishers.LetterForms)
	}
	return letters, done, nil
}

// letterJSON is a dead letter as JSON. Its names stay the same.
type letterJSON struct {
	BrokerID string     `json:"broker_id"`
	ID       *uuid.UUID `json:"id,omitempty"`
	Topic    string     `json:"topic"`
	Key      string     `json:"key"`
	Type     string     `json:"type"`
	Source   string     `json:"source"`
	Receives int        `json:"receives"`
	At       time.Time  `json:"at,omitzero"`
	Error    string     `json:"error"`
}

func toLetterJSON(d *inbox.DeadLetter) letterJSON {
	out := letterJSON{
		BrokerID: d.BrokerID, Topic: d.Message.Topic, Key: d.Message.Key, Type: d.Message.Type,
		Source: d.Source, Receives: d.Receives, At: d.At, Error: reasonOf(d),
	}
	if d.Undecodable == nil {
		out.ID = &d.Message.ID
	}
	return out
}

func reasonOf(d *inbox.DeadLetter) string {
	if d.Undecodable != nil {
		return "cannot be decoded: " + display.OneText(d.Undecodable)
	}
	return d.Reason
}

func (l *dlqList) Run(p *process, ctx context.Context) error {
	if err := checkLimit("--most", l.Most); err != nil {
		return advice.Usage(err, "")
	}
	letters, done, err := openDeadLetters(ctx, l.Queue)
	if err != nil {
		return err
	}
	defer done() //nolint:errcheck // nothing is being sent
	found, more, err := letters.List(ctx, l.Most)
	if err != nil {
		return err
	}
	last := ""
	switch {
	case len(found) == 0:
		last = "no dead letters"
	case more:
		last = "there are more: raise --most to list them"
	}
	return l.print(p, found, more, 0, last)
}

// print prints dead letters. noSource counts those that a dry run leaves out, because they need --to.
// In the output for people, last is the last line.
func (f *dlqFlags) print(p *process, found []inbox.DeadLetter, more bool, noSource int, last string) error {
	if f.JSON {
		all := make([]letterJSON, len(found))
		for i := range found {
			all[i] = toLetterJSON(&found[i])
		}
		return printJSON(p.Stdout, struct {
			Messages []letterJSON `json:"messages"`
			More     bool         `json:"more"`
			NoSource int          `json:"no_source,omitempty"`
		}{all, more, noSource})
	}
	if len(found) > 0 {
		t := newTable(p.Stdout)
		t.row("BROKER ID", "AGE", "RECEIVES", "TOPIC", "KEY", "TYPE", "ID", "FROM", "ERROR")
		for i := range found {
			t.row(letterCells(&found[i])...)
		}
		if err := t.flush(); err != nil {
			return err
		}
	}
	if last == "" {
		return nil
	}
	return printLines(p.Stdout, last)
}

func letterCells(d *inbox.DeadLetter) []string {
	id := ""
	if d.Undecodable == nil {
		id = d.Message.ID.String()
	}
	return []string{
		display.Safe(d.BrokerID), ago(d.At, time.Now(), admin.Short), fmt.Sprint(d.Receives), adminview.Brief(d.Message.Topic, 40), adminview.Brief(d.Message.Key, 40), adminview.Brief(d.Message.Type, 40),
		id, display.Safe(d.Source), adminview.Brief(reasonOf(d), 80),
	}
}

func (r *dlqRedrive) Run(p *process, ctx context.Context) error {
	if r.Most < 0 || r.Rate < 0 {
		return advice.Usage(errors.New("--most and --rate cannot be negative"), "")
	}
	to := publishers.QueueName(r.To)
	if strings.Contains(to, "://") {
		return advice.Usage(errors.New("--to: give the name of a queue or stream of the same broker, such as orders"), "")
	}
	ctx, release := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer release()
	letters, done, err := openDeadLetters(ctx, r.Queue)
	if err != nil {
		return err
	}
	defer done() //nolint:errcheck // what was moved stays moved
	if r.DryRun {
		return r.dryRun(p, ctx, letters, to)
	}
	if !r.Yes {
		if err := p.confirm("move dead letters of "+display.Safe(config.Redact(r.Queue)), "use --dry-run to list them, or --yes to move them"); err != nil {
			return err
		}
	}
	failures := []letterJSON{}
	moved, err := letters.Redrive(ctx, inbox.Redrive{To: to, Pick: r.picks, Most: r.Most, Rate: r.Rate, Done: func(d *inbox.DeadLetter, err error) {
		if err != nil && len(failures) < admin.MaxLimit {
			one := toLetterJSON(d)
			one.Error = display.OneText(err)
			failures = append(failures, one)
		}
	}})
	if ctx.Err() != nil {
		err = errors.New("interrupted: run it again to move the rest")
	}
	return r.report(p, moved, failures, err)
}

// report prints the result of a redrive.
func (r *dlqRedrive) report(p *process, moved inbox.Redriven, failures []letterJSON, err error) error {
	var printing error
	if r.JSON {
		printing = printJSON(p.Stdout, struct {
			Moved  int          `json:"moved"`
			Left   int          `json:"left"`
			Failed int          `json:"failed"`
			Errors []letterJSON `json:"errors"`
		}{moved.Moved, moved.Left, moved.Failed, failures})
	} else {
		lines := make([]string, 0, len(failures)+1)
		for _, f := range failures {
			lines = append(lines, fmt.Sprintf("cannot move %s: %s", display.Safe(f.BrokerID), display.Safe(f.Error)))
		}
		lines = append(lines, fmt.Sprintf("moved %s, skipped %s, failed %s", phrase.Count(moved.Moved, "message"), phrase.Number(int64(moved.Left)), phrase.Number(int64(moved.Failed))))
		if moved.Failed > 0 {
			lines = append(lines, "The messages that failed are still dead letters. Fix the errors above, and run the command again.")
		}
		printing = printLines(p.Stdout, lines...)
	}
	switch {
	case err != nil:
		return err
	case printing != nil:
		return printing
	case moved.Failed > 0:
		return &advice.AlreadySaid{Err: errors.New("not all messages were moved")}
	}
	return nil
}

// dryRun lists the dead letters that a redrive would move.
func (r *dlqRedrive) dryRun(p *process, ctx context.Context, letters inbox.DeadLetters, to string) error {
	most := r.Most
	if most == 0 {
		most = admin.MaxLimit
	}
	found, more, err := letters.List(ctx, most)
	if err != nil {
		return err
	}
	found = slices.DeleteFunc(found, func(d inbox.DeadLetter) bool { return !r.picks(&d) })
	picked := len(found)
	found = slices.DeleteFunc(found, func(d inbox.DeadLetter) bool { return to == "" && d.Source == "" })
	last := phrase.Count(len(found), "message") + " would be moved"
	if more {
		last += fmt.Sprintf(", of the first %d that were checked", most)
	}
	if picked > len(found) {
		last += fmt.Sprintf("; %d would fail, because the broker has not recorded their source: choose a destination (--to)", picked-len(found))
	}
	return r.print(p, found, more, picked-len(found), last)
}

// picks reports whether the flags select the dead letter.
func (r *dlqRedrive) picks(d *inbox.DeadLetter) bool {
	if len(r.ID) > 0 && !slices.Contains(r.ID, d.BrokerID) && (d.Undecodable != nil || !slices.Contains(r.ID, d.Message.ID.String())) {
		return false
	}
	m := &d.Message
	return (r.Topic == "" || m.Topic == r.Topic) && (r.Key == "" || m.Key == r.Key) && (r.Type == "" || m.Type == r.Type)
}
