package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/backfill"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/database/pgdb"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
)

type backfillCommand struct {
	adminFlags
	Table   string  `arg:"" help:"Captured table, such as products or shop.products."`
	Topic   string  `type:"filled" placeholder:"TOPIC" help:"Topic of the snapshots (default: the captured topic). Its routes must send both topics to one destination."`
	Rate    float64 `placeholder:"N" help:"Maximum number of rows per second (default: no limit)."`
	Restart bool    `help:"Begin at the first row, instead of resuming an unfinished backfill."`
	DryRun  bool    `help:"Count the rows and list the routes without sending anything."`
	Yes     bool    `short:"y" help:"Skip the confirmation prompt."`
}

func (*backfillCommand) Help() string {
	return `Enqueues a message of the type snapshot for each row of a captured table, in order with the row's live messages. The application can keep writing. After an interruption, run the same command again to resume. Requires PostgreSQL.

Examples:

  postrider backfill products --dry-run
  postrider backfill products --rate 2000 --yes

See docs/guide/capture.md.`
}

// backfillResult is the result of the command, and its JSON.
type backfillResult struct {
	DryRun bool   `json:"dry_run"`
	Table  string `json:"table"`
	Topic  string `json:"topic"`
	backfill.Plan
	Sent int64 `json:"sent"`
	backfill.Audience
}

func (c *backfillCommand) Run(p *process, ctx context.Context) error {
	if c.Rate < 0 || math.IsNaN(c.Rate) || math.IsInf(c.Rate, 0) {
		return advice.Usage(fmt.Errorf("--rate %v is not a number of rows per second", c.Rate), "give a positive number, or omit the flag")
	}
	if c.Topic != "" {
		if err := (&outbox.Message{Topic: c.Topic}).Validate(); err != nil {
			return advice.Usage(fmt.Errorf("--topic: %w", err), "")
		}
	}
	err := inOffice(p, ctx, &c.adminFlags, !c.DryRun, c.run)
	if failure, ok := errors.AsType[*advice.Failure](err); ok && databases.IsDenied(err) {
		failure.Next = "a backfill needs SELECT and UPDATE on the table, and: GRANT postrider_operator, postrider_writer TO ROLE"
	}
	return err
}

func (c *backfillCommand) run(ctx context.Context, o *office) error {
	db, ok := o.db.(*pgdb.DB)
	if !ok {
		return advice.Usage(errors.New("capture and backfill work only on PostgreSQL"), "enqueue the rows from your application, or with: "+o.config.Command("send"))
	}
	status, err := o.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	if err != nil {
		return err
	}
	progress := &backfillProgress{p: o.p, line: o.p.progress()}
	defer progress.line.clear()
	table, err := backfill.Open(ctx, db.Pool, db.Schema.Name(), c.Table, progress.waiting)
	if err != nil {
		return databases.TablesError(o.config, err)
	}
	if table.Denied != nil && !c.DryRun {
		return table.Denied
	}
	result := backfillResult{DryRun: c.DryRun, Table: table.Name, Topic: cmp.Or(c.Topic, table.Topic)}
	if result.Audience, err = backfill.FindAudience(status.Routes, o.config.Routes, table.Topic, result.Topic); err != nil {
		return err
	}
	if table.Denied != nil {
		result.Warnings = append(result.Warnings, table.Denied.Err.Error()+"; "+table.Denied.Next)
	}
	options := backfill.Options{Topic: result.Topic, Headers: result.Headers, Restart: c.Restart, Rate: c.Rate, Progress: progress.show}
	if result.Plan, err = table.Plan(ctx, options); err != nil {
		return err
	}
	if c.DryRun {
		return result.print(o, append([]string{"would " + result.work()}, result.details()...)...)
	}
	if c.Yes {
		err = printLines(o.p.Stderr, append([]string{"about to " + result.work()}, result.details()...)...)
	} else {
		err = o.p.confirm(result.work(), "use --yes to do it", result.details()...)
	}
	if err != nil {
		return err
	}
	progress.start(result.Plan)
	result.Sent, err = table.Run(ctx, options)
	progress.line.clear()
	if err != nil {
		return explainStoppedBackfill(err, result.Sent)
	}
	return result.print(o, "enqueued "+phrase.Count(result.Sent, "snapshot")+"; the backfill of "+display.Safe(result.Table)+" is complete")
}

func explainStoppedBackfill(err error, sent int64) error {
	if _, ok := errors.AsType[*advice.Failure](err); ok {
		return err
	}
	code := advice.ExitFinding
	if databases.FaultOf(err) == database.Unreachable {
		code = advice.ExitConnect
	}
	return &advice.Failure{Code: code, Next: "run the same command again to resume",
		Err: fmt.Errorf("the backfill stopped after %s: %w", phrase.Count(sent, "row"), err)}
}

func (r *backfillResult) print(o *office, lines ...string) error {
	if o.json {
		return printJSON(o.p.Stdout, r)
	}
	return printLines(o.p.Stdout, lines...)
}

// work says what is left to do.
func (r *backfillResult) work() string {
	rows := phrase.Count(max(r.Rows-r.SentBefore, 0), "row")
	if r.Estimated || r.SentBefore > 0 {
		rows = "about " + rows
	}
	return display.Safe("send " + rows + " of " + r.Table + " to the topic " + phrase.Name(r.Topic))
}

func (r *backfillResult) details() (lines []string) {
	if r.SentBefore > 0 {
		lines = append(lines, "  resumes after "+phrase.Count(r.SentBefore, "row")+"; --restart begins at the first row")
	}
	if r.CaptureChanged {
		lines = append(lines, "  begins at the first row, because the capture has changed since the unfinished backfill")
	}
	for _, route := range r.Routes {
		to := cmp.Or(strings.Join(route.Destinations, ", "), "unknown destination")
		lines = append(lines, display.Safe("  route "+route.Name+": "+to))
	}
	for _, warning := range r.Warnings {
		lines = append(lines, display.Safe("warning: "+warning))
	}
	return lines
}

// backfillProgress shows a bar on a terminal, and otherwise a line now and then.
type backfillProgress struct {
	p    *process
	line *progressLine
	plan backfill.Plan

	began, printed time.Time
	waitsFor       string
}

const (
	progressBarWidth = 20
	progressLineGap  = 10 * time.Second
)

func (b *backfillProgress) start(plan backfill.Plan) {
	b.plan, b.began, b.printed = plan, time.Now(), time.Now()
}

func (b *backfillProgress) show(sent int64) {
	b.waitsFor = ""
	total := max(b.plan.Rows, sent, 1)
	text := fmt.Sprintf("%d%%, %s of %s", 100*sent/total, phrase.Number(sent), phrase.Count(total, "row"))
	if own := sent - b.plan.SentBefore; own > 0 {
		left := time.Duration(float64(time.Since(b.began)) * float64(total-sent) / float64(own))
		text += ", " + left.Round(time.Second).String() + " left"
	}
	if b.p.isScreen(b.p.Stderr) {
		filled := int(progressBarWidth * sent / total)
		b.line.show("[%-*s] %s", progressBarWidth, strings.Repeat("=", filled), text)
	} else if time.Since(b.printed) >= progressLineGap {
		b.printed = time.Now()
		fmt.Fprintln(b.p.Stderr, text)
	}
}

func (b *backfillProgress) waiting(what string) {
	if what != b.waitsFor {
		b.waitsFor = what
		b.line.clear()
		fmt.Fprintln(b.p.Stderr, "waiting for a lock on "+display.Safe(what))
	}
}
