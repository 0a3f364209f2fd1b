package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/program/internal/verify"
)

// print prints the verdict, the counts, and the missing messages.
func (v *verifyCommand) print(o *office, r *verify.Report, inbox string) error {
	if err := o.p.printVerdicts(verdictLines(o.config, r, inbox)...); err != nil || r.Missing == 0 {
		return err
	}
	t := newTable(o.p.Stdout)
	t.row()
	t.row("MISSING", "TOPIC", "ENQUEUED FROM", "TO")
	for _, g := range r.Groups {
		t.row(strconv.Itoa(g.Count), cmp.Or(cell(g.Topic, 60, false), "(all others)"), g.First.Format(time.RFC3339), g.Last.Format(time.RFC3339))
	}
	t.row()
	t.row("PLACE", "ENQUEUED", "TOPIC", "KEY", "TYPE", "ID")
	for _, m := range r.Messages {
		t.row(m.Place.String(), m.CreatedAt.Format(time.RFC3339), cell(m.Topic, 40, false), cell(m.Key, 40, false), cell(m.Type, 30, false), m.ID.String())
	}
	if more := r.Missing - len(r.Messages); more > 0 {
		t.row(fmt.Sprintf("and %d more: raise --limit to see them", more))
	}
	if !v.Replay {
		t.row()
		t.row("Look at the consumer's log and any dead letters first. To send exactly these messages again, add --replay.")
	}
	return t.flush()
}

// verifyVerdicts returns each problem with its next step, or says that there is none.
func verifyVerdicts(c *config.Config, r *verify.Report) (lines []string) {
	route, consumer := texts.Safe(r.Route), texts.Safe(r.Consumer)
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if r.Missing > 0 {
		say("WRONG: %s has not handled %s that route %s has sent", consumer, texts.Count(r.Missing, "message"), route)
	}
	if r.Unrouted > 0 {
		say("WRONG: route %s has passed %s without sending", route, texts.Count(r.Unrouted, "message"))
		say("    %s", texts.Safe(c.Command("status    # shows how to send or discard them")))
	}
	if r.Replaying > 0 {
		say("WRONG: route %s has %s waiting, which %s has not handled", route, texts.Count(r.Replaying, "replay"), consumer)
		say("    %s", texts.Safe(c.Command("status    # shows why")))
	}
	switch {
	case r.Failed():
	case r.Compared == 0:
		say("note: nothing to compare: route %s has no stored message of these topics and times", route)
	case r.Undecided+r.Unknown > 0:
		say("note: no message is known to be missing, but for %d it cannot be said", r.Undecided+r.Unknown)
	case r.Waiting > 0:
		say("note: %s has handled all that route %s has sent, but the route has not sent %s yet", consumer, route, texts.Count(r.Waiting, "message"))
	default:
		say("No problems. %s has handled all that route %s has sent.", consumer, route)
	}
	if r.LookBackExceeded {
		say("note: at most %d messages from before --since were searched for scheduled ones. Leave it out to compare all", verify.LookBack)
	}
	return lines
}

func verdictLines(c *config.Config, r *verify.Report, inbox string) []string {
	lines := verifyVerdicts(c, r)
	if r.Compared == 0 {
		return lines
	}
	lines = append(lines, "",
		fmt.Sprintf("Compared %s since %s with the inbox in %s:", texts.Count(r.Compared, "message"), r.Oldest.Format(time.RFC3339), texts.Safe(inbox)))
	add := func(n int, what string) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("  %*d %s", len(strconv.Itoa(r.Compared)), n, what))
		}
	}
	add(r.Handled, "handled")
	add(r.Missing, "missing")
	add(r.Unrouted, "unrouted")
	add(r.Replaying, "replaying: not sent again yet")
	add(r.Waiting, "not sent yet: waiting, scheduled or failed")
	add(r.NotSent-r.Unrouted-r.Replaying-r.Waiting, "not sent: expired, discarded or skipped")
	add(r.Unknown, "unknown: erased, deleted meanwhile, older than the inbox remembers (inbox_retention), or from before the route's topics changed")
	if r.Behind {
		add(r.Undecided, "undecided: the consumer is still catching up. Run this again later, or raise --max-wait")
	} else {
		add(r.Undecided, fmt.Sprintf("undecided: one run follows at most %d messages. Choose fewer with --since, --until or --topic", verify.MaxSuspects))
	}
	if r.Handled == 0 && r.Missing > 0 {
		lines = append(lines, "note: the inbox knows none of these messages. Check --consumer and --inbox, and that the consumer runs")
	}
	return lines
}

func replayedLines(done *verify.Replayed, missing int) []string {
	lines := []string{"", "replay: changed " + texts.Count(done.Changed, "message")}
	if done.AuditID != 0 {
		lines[1] += fmt.Sprintf(" (audit entry %d). Run verify again after a relay has sent them.", done.AuditID)
	}
	lines = append(lines, countLines(done.Counts(), int64(done.SkippedExpired))...)
	if done.Forgotten > 0 {
		lines = append(lines, texts.Count(done.Forgotten, "message")+" skipped, because consumers may have forgotten them; postrider replay --force sends them, but consumers may handle them twice")
	}
	if left := missing - done.Changed - done.Forgotten - done.SkippedExpired; left > 0 {
		lines = append(lines, texts.Count(left, "message")+" not replayed: run verify again")
	}
	return lines
}
