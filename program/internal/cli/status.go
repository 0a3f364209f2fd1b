package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/service"
)

type statusCommand struct {
	adminFlags
	Check       bool          `help:"Exit with 1 if there is a problem that you must fix."`
	MaxAge      time.Duration `default:"1m" placeholder:"DURATION" help:"Report a problem if a message has waited for longer than this (default: 1m)."`
	Once        bool          `help:"For relays that run with --once: report a route without a relay only if its messages are older than --max-age."`
	MetricsFile *string       `placeholder:"FILE" help:"Print nothing, and write the outbox's Prometheus metrics to this file, for a textfile collector."`
}

func (*statusCommand) Help() string {
	return `Lists problems first, causes before effects, each with what to do. ERROR needs action, LATE is a backlog that is catching up, and NOTE is information. Then it shows each route's backlog, failures and relays, followed by the schedules, the largest backlogs of keys and tenants, the main causes of failures, and blocked keys.

BACKLOG counts the messages that should be sent and are not: pending, retrying, blocked, and scheduled ones that are due. ~ marks an estimate, and + means at least. If relays work on a backlog, status samples again after 2 seconds, and reports the trend and the time left.

For a fleet, it prints one line per database. --db NAME shows the details of one.

Examples:

  postrider status --db postgres://shop@db.example/shop
  postrider status --check --max-age 5m    # for a monitor: exit 1 if something is wrong
  postrider status --json | jq '.routes[] | {name, backlog}'`
}

// found is a finding with the commands that help.
type found struct {
	admin.Finding
	Next []string `json:"next"`
}

func (s *statusCommand) Run(p *process, ctx context.Context) error {
	if s.MaxAge <= 0 {
		return advice.Usage(fmt.Errorf("--max-age %s: it must be more than 0", s.MaxAge), "")
	}
	if s.MetricsFile != nil {
		return s.writeMetrics(p, ctx, *s.MetricsFile)
	}
	return inEachOffice(p, ctx, &s.adminFlags, "status", false, func(ctx context.Context, o *office) error {
		look := o.StatusWithTrends
		if o.p.inFleet { // the waits of many databases would add up
			look = o.Status
		}
		status, err := look(ctx, databases.StatusOptions(o.config))
		if err != nil {
			return err
		}
		problems := []found{}
		var findings []admin.Finding
		bad := false
		for _, f := range status.Findings(s.MaxAge) {
			if s.Once && f.Kind == admin.KindOrphaned && !isLate(status, f.Route, s.MaxAge) {
				continue
			}
			problems, findings = append(problems, found{f, display.Next(o.config, f)}), append(findings, f)
			bad = bad || f.Bad
		}
		o.line = display.FleetLine(service.Summarize(&status, findings))
		why := o.readCauses(ctx, &status)
		if o.json {
			err = printJSON(p.Stdout, struct {
				Database string `json:"database"`
				admin.Status
				Problems []found `json:"problems"`
				causes
			}{o.config.Database.String(), status, problems, why})
		} else {
			err = cmp.Or(o.printStatus(&status, adminview.Problems(&status, findings, *cmp.Or(why.Failures, &admin.Groups{}))),
				o.printBacklogs(&status, largestBacklogs(&status), false), o.printCauses(why, &status))
		}
		if err == nil && bad && s.Check {
			return &advice.AlreadySaid{Err: errors.New("there is a problem to fix")}
		}
		return err
	})
}

// isLate reports whether the route's messages have waited for too long, even if a relay served it.
func isLate(s admin.Status, route string, maxAge time.Duration) bool {
	s.Routes = slices.Clone(s.Routes)
	for i := range s.Routes {
		s.Routes[i].Orphaned = false
	}
	return slices.ContainsFunc(s.Findings(maxAge), func(f admin.Finding) bool { return f.Route == route && f.Kind == admin.KindStuck })
}

func (o *office) printStatus(s *admin.Status, problems []adminview.Problem) error {
	_, sender := nouns(s)
	summary := fmt.Sprintf("%s, %s, %s, at %s", display.Safe(databases.OutboxName(o.config)),
		phrase.Count(s.Shards, "shard"), phrase.Count(len(s.Relays), sender), s.At.UTC().Format(time.RFC3339))
	lines := slices.Concat([]string{summary, storedLine(s)}, timerLines(s), capturedLines(s), []string{""})
	neverRan := len(s.Routes) == 0 && len(s.Relays) == 0
	if neverRan {
		lines = append(append(lines, o.firstStart(s, problems)...), "")
	}
	for _, p := range problems {
		if neverRan && (p.Kind == admin.KindUnrouted || p.Kind == admin.KindTimersOverdue) { // firstStart names them
			continue
		}
		lines = append(append(lines, display.Problem(o.config, p)...), "")
	}
	if !neverRan && len(problems) == 0 {
		lines = append(lines, display.VerdictWell, "")
	}
	if err := o.p.printVerdicts(lines...); err != nil || len(s.Routes) == 0 {
		return err
	}
	return cmp.Or(o.printRoutes(s, problems), o.printSchedules(s))
}

// nouns returns what the user calls the routes, and the processes that serve them.
func nouns(s *admin.Status) (route, sender string) {
	hasDestination := slices.ContainsFunc(s.Routes, func(r admin.RouteStatus) bool { return !adminview.RunsHandler(&r) })
	if len(s.Routes) == 0 || hasDestination {
		return "route", "relay"
	}
	return "handler", "worker"
}

// firstStart returns the lines for an outbox without routes.
func (o *office) firstStart(s *admin.Status, problems []adminview.Problem) []string {
	const heading = "no relay has run yet: start a relay, or a worker with handlers"
	var effects []string
	if len(s.Unrouted) > 0 {
		effects = append(effects, "  "+display.Safe(waitingForFirstRelay(s)))
	}
	for _, p := range problems {
		if p.Kind == admin.KindTimersOverdue {
			effects = append(effects, "  "+phrase.Capital(p.Title)+".")
		}
	}
	if effects == nil {
		return []string{heading, "    " + o.firstRelay()}
	}
	return append([]string{display.VerdictError + " " + heading, "    " + o.firstRelay()}, effects...)
}

// waitingForFirstRelay returns a sentence about the unrouted messages.
func waitingForFirstRelay(s *admin.Status) string {
	var total int64
	var names []string
	for _, u := range s.Unrouted {
		total += u.Messages
		names = append(names, phrase.Name(u.Topic))
	}
	return fmt.Sprintf("%s with %s %s %s waiting for it.", phrase.Count(total, "message"),
		phrase.Choose(len(names), "topic", "the topics"), phrase.List(names), phrase.Choose(total, "is", "are"))
}

// firstRelay returns a command that starts a relay.
func (o *office) firstRelay() string {
	if len(o.config.Routes) > 0 {
		return o.config.Command("relay")
	}
	return o.config.Command("relay --to sqs://orders.fifo --route orders    # or to another destination: postrider relay --help")
}

// storedLine describes which messages are stored, and their size.
func storedLine(s *admin.Status) string {
	if !s.Knows(admin.FigureStored) {
		return "stored messages: unknown"
	}
	if s.Stored.Oldest.IsZero() {
		return "no stored messages, " + display.MiB(s.Stored.Bytes) + " on disk"
	}
	return "stored messages, including sent ones, go back " + admin.Short(admin.Age(s.Stored.Oldest, s.At)) + " and use " + display.MiB(s.Stored.Bytes) + " on disk"
}

// timerLines returns a line about the timers, unless there are none.
func timerLines(s *admin.Status) []string {
	switch {
	case s.Timers.Denied:
		return []string{"timers: not checked, because this role may not read them"}
	case !s.Knows(admin.FigureTimers):
		return []string{"timers: unknown"}
	case s.Timers.Waiting > 0:
		return []string{adminview.WaitingTimers(s)}
	}
	return nil
}

// mostRoutes is how many routes status lists.
const mostRoutes = 30

// listedRoutes returns all routes. If there are too many, it prefers those with problems, and then
// those with the largest backlog.
func listedRoutes(s *admin.Status, problems []adminview.Problem) []admin.RouteStatus {
	if len(s.Routes) <= mostRoutes {
		return s.Routes
	}
	urgency := map[string]int{}
	for i, p := range slices.Backward(problems) {
		for _, f := range append([]admin.Finding{p.Finding}, p.Parts...) {
			urgency[f.Route] = len(problems) - i
		}
	}
	routes := slices.Clone(s.Routes)
	slices.SortStableFunc(routes, func(a, b admin.RouteStatus) int {
		return cmp.Or(cmp.Compare(urgency[b.Name], urgency[a.Name]), cmp.Compare(b.Backlog, a.Backlog))
	})
	return routes[:mostRoutes]
}

func (o *office) printRoutes(s *admin.Status, problems []adminview.Problem) error {
	noun, _ := nouns(s)
	t := newTable(o.p.Stdout)
	t.row(strings.ToUpper(noun), "TOPICS", "BACKLOG", "OLDEST", "PENDING", "RETRYING", "BLOCKED", "SCHEDULED", "FAILED", "EXPIRED", "DISCARDED", "SERVED BY", "TO")
	routes := listedRoutes(s, problems)
	for i := range routes {
		t.row(routeCells(s, &routes[i])...)
	}
	var others []string
	if n := len(s.Routes) - len(routes); n > 0 {
		others = []string{"and " + phrase.Count(n, "more "+noun) + ":", "    " + o.config.Command("route list")}
	}
	return cmp.Or(t.flush(), printLines(o.p.Stdout, slices.Concat(others, trendLines(routes, problems), retentionLines(s), o.standbyLines(s))...))
}

func routeCells(s *admin.Status, r *admin.RouteStatus) []string {
	oldest := ago(r.OldestWaiting(), s.At, admin.Short)
	if !s.Knows(admin.FigureOldestPending) {
		oldest = "?"
	}
	backlog := countCell(r.Backlog, r.PendingEstimated > 0, r.BacklogAtLeast)
	cells := []string{display.Safe(r.Name), adminview.Brief(strings.Join(r.Topics, ","), 40), backlog, oldest, pending(r)}
	for _, state := range []outbox.State{outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled, outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded} {
		n, more := r.Count(state)
		if s.Knows(admin.FigureParked) {
			cells = append(cells, countCell(n, false, more))
		} else {
			cells = append(cells, "?")
		}
	}
	return append(cells, display.Safe(served(s, r)), destinations(r))
}

// retentionLines names the routes whose relays have set retention.sent.
func retentionLines(s *admin.Status) (lines []string) {
	routes := map[string][]string{}
	for i := range s.Routes {
		if r := &s.Routes[i]; r.RetentionSent != "" {
			routes[r.RetentionSent] = append(routes[r.RetentionSent], r.Name)
		}
	}
	for _, keep := range slices.Sorted(maps.Keys(routes)) {
		lines = append(lines, "retention.sent is "+keep+" on "+adminview.Brief(strings.Join(routes[keep], ", "), 80))
	}
	return lines
}

// pending returns how many messages of a route are pending.
func pending(r *admin.RouteStatus) string {
	return countCell(r.Pending, r.PendingEstimated > 0, r.PendingAtLeast)
}

func countCell(n int64, estimated, atLeast bool) string {
	text := fmt.Sprint(n)
	if estimated {
		text = "~" + text
	}
	if atLeast {
		text += "+"
	}
	return text
}

// served names the relays that serve the route, with the number of shards of each.
func served(s *admin.Status, r *admin.RouteStatus) string {
	nobody := "no relay"
	if adminview.RunsHandler(r) {
		nobody = "no worker"
	}
	switch {
	case r.Paused:
		return "PAUSED"
	case r.Orphaned:
		return nobody
	}
	var owners []string
	shards := map[string]int{}
	for _, shard := range r.Shards {
		if shard.Owner == "" {
			continue
		}
		if shards[shard.Owner] == 0 {
			owners = append(owners, shard.Owner)
		}
		shards[shard.Owner]++
	}
	if owners == nil {
		return "no lease held" // one is running, but is blocked or has only just started
	}
	for i, owner := range owners {
		owners[i] = fmt.Sprintf("%s (%d/%d)", owner, shards[owner], s.Shards)
	}
	return strings.Join(owners, ", ")
}
