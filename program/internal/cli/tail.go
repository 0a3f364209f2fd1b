package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/program/internal/service"
	"github.com/postrider/postrider/program/internal/tail"
)

type tailCommand struct {
	commonFlags
	messageFlags
	Limit uint `placeholder:"N" help:"Exit after this many messages."`
	Wide  bool `help:"Do not truncate topics, keys, types and payloads."`
	JSON  bool `name:"json" help:"Print each message as a JSON line, in the input format of send --lines."`
}

func (*tailCommand) Help() string {
	return `Prints each message once its transaction commits, until you press Ctrl-C. A line shows the enqueue time, ID, topic, key, type and payload. With --since, it starts with stored messages.

The command is read-only and needs no relay or route. Use list to see whether a message was sent. Notices go to standard error.

Examples:

  postrider tail
  postrider tail --topic 'billing.*' --since 10m
  postrider tail --key 4711 --json | jq -r .payload_text`
}

// errEnough ends tail with exit code 0.
var errEnough = errors.New("no more messages are wanted")

func (t *tailCommand) Run(p *process, ctx context.Context) error {
	defer p.exitOnSignal()()
	signal.Ignore(syscall.SIGPIPE) // the write fails instead
	c, err := load(p, &t.commonFlags, nil, config.Input{Database: true})
	if err != nil {
		return err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	c.Limits.Connections = min(c.Limits.Connections, 2)
	db, err := databases.Open(ctx, c, database.Opening{})
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // nothing was written
	if err := t.follow(ctx, p, db); err != nil && !errors.Is(err, errEnough) {
		return databases.AdminError(c, db.Explain(ctx, err))
	}
	return nil
}

func (t *tailCommand) follow(ctx context.Context, p *process, db database.Database) error {
	store, err := db.Admin(ctx, false)
	if err != nil {
		return err
	}
	layout, err := store.Layout(ctx)
	if err != nil {
		return err
	}
	filter, err := parseFilter(t.text(), layout.Now)
	if err != nil {
		return err
	}
	fits, err := headMatcher(adminview.Topics(&filter), filter)
	if err != nil {
		return advice.Usage(fmt.Errorf("--topic: %w", err), "")
	}
	var shown uint
	follower := tail.Follower{
		Source: db, Layout: store.Layout, Since: filter.Since, Fits: fits,
		Fatal: func(err error) bool {
			fault := databases.FaultOf(err)
			return fault != 0 && fault != database.Unreachable
		},
		Say: func(text string) { fmt.Fprintln(p.Stderr, "postrider: "+display.Safe(text)) },
		Show: func(m *outbox.Message) error {
			if !filter.MatchContent(m.Headers, m.Payload) {
				return nil
			}
			err := t.print(p.Stdout, m)
			if shown++; err == nil && shown == t.Limit || errors.Is(err, syscall.EPIPE) {
				return errEnough
			}
			return err
		},
	}
	return follower.Run(ctx)
}

func headMatcher(selectors []string, f admin.Filter) (func(tail.Head) bool, error) {
	if len(selectors) == 0 {
		selectors = []string{"**"}
	}
	takes, err := topics.Selector(selectors)
	return func(h tail.Head) bool {
		return takes(h.Topic) && (f.Key == nil || *f.Key == h.Key) && strings.HasPrefix(h.Key, f.KeyPrefix) &&
			(f.Type == "" || f.Type == h.Type) && !h.CreatedAt.Before(f.Since)
	}, err
}

// print writes a message as one line.
func (t *tailCommand) print(w io.Writer, m *outbox.Message) error {
	if t.JSON {
		line, err := publishers.Line(m)
		if err == nil {
			_, err = w.Write(line)
		}
		return err
	}
	payload := "(" + phrase.Count(len(m.Payload), "byte") + ", " + m.ContentType + ")"
	if len(m.Payload) > 0 && adminview.IsText(m.Payload) {
		if payload = string(m.Payload); !t.Wide {
			payload = clean.Cut(payload, shownPayload) // so that the rest is not escaped in vain
		}
	}
	return printLines(w, strings.Join([]string{
		m.CreatedAt.UTC().Format("2006-01-02T15:04:05.000Z"), m.ID.String(), cell(m.Topic, 40, t.Wide),
		cmp.Or(cell(m.Key, 40, t.Wide), "-"), cmp.Or(cell(m.Type, 30, t.Wide), "-"), cell(payload, 200, t.Wide),
	}, "  "))
}
