package admin

import (
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
)

// Fate says what has become of a dropped message: one that a route had not sent when the topic was
// removed from that route. On that route, the message has failed, is scheduled, or is unrouted.
type Fate string

// The values of Fate.
const (
	FateSent    Fate = "sent"    // another route has sent it
	FateWaiting Fate = "waiting" // another route is going to send it
	FateUnsent  Fate = "unsent"  // no route has sent it, and none will without an operator
)

var fates = []Fate{FateSent, FateWaiting, FateUnsent}

// fateTexts describe groups of messages.
var fateTexts = map[Fate]string{
	FateSent:    "its topic was removed, and another route has sent it",
	FateWaiting: "its topic was removed, and another route is going to send it",
	FateUnsent:  "its topic was removed, and no route has sent it",
}

// Dropped counts, by [Fate], the messages that have failed on a route because their topic was
// removed from it.
type Dropped struct {
	Sent    int64 `json:"sent"`
	Waiting int64 `json:"waiting"`
	Unsent  int64 `json:"unsent"`
	// SentBy names the routes that have sent some.
	SentBy []string `json:"sent_by,omitempty"`
	// Skipped is the part of Unsent that other routes have skipped and can replay, and SkippedBy names them.
	Skipped   int64    `json:"skipped"`
	SkippedBy []string `json:"skipped_by,omitempty"`
	// AtLeast means that there may be more messages. StatusOptions.CountUpTo limits the count.
	AtLeast bool `json:"at_least,omitempty"`
}

func (d *Dropped) total() int64 { return d.Sent + d.Waiting + d.Unsent }

// text returns sentences about the dropped messages. It is empty if d is nil.
func (d *Dropped) text() string {
	if d == nil {
		return ""
	}
	parts := []string{"never sent: " + phrase.Number(d.Unsent)}
	if d.Waiting > 0 {
		parts = append(parts, "waiting on another route: "+phrase.Number(d.Waiting))
	}
	if d.Sent > 0 {
		parts = append(parts, "sent by route "+strings.Join(d.SentBy, " or ")+": "+phrase.Number(d.Sent))
	}
	count := phrase.Number(d.total())
	if d.AtLeast {
		count = "At least " + count
	}
	return count + " failed because the route no longer subscribes to their topic (" + strings.Join(parts, ", ") + ")."
}

// droppedSteps returns the steps for a route whose failed messages include dropped ones.
func (r routeCheck) droppedSteps(failed int64) []phrase.Step {
	d := r.Dropped
	steps := []phrase.Step{phrase.Say("Send the messages that no route has sent, before you discard any.")}
	if d.Unsent == 0 && !d.AtLeast {
		steps[0] = phrase.Say("If the topic was moved on purpose, none of these messages has to be sent again.")
	}
	steps = append(steps, phrase.Say(droppedFlag))
	for _, heir := range d.SkippedBy {
		steps = append(steps, phrase.Run(replayDropped(heir), heirSends(heir)))
	}
	if d.Unsent > d.Skipped || d.AtLeast {
		steps = append(steps, r.command("retry", "--state failed --dropped unsent", "after you have added the topic to route "+r.Name+" again: sends those that no route has sent"))
	}
	if d.Waiting > 0 {
		steps = append(steps, r.command("list", "--state failed --dropped waiting", "shows those that another route is going to send: wait until it has"))
	}
	if d.Sent > 0 || d.AtLeast {
		steps = append(steps,
			r.command("discard", "--state failed --dropped sent", "only those that another route has sent: route "+r.Name+" never sends them"),
			r.command("retry", "--state failed --dropped sent", "instead, if route "+r.Name+" must send them too: after you have added the topic to it again"))
	}
	if failed > d.total() {
		steps = append(steps, r.command("list", "--state failed --group", "shows all causes"))
	}
	return steps
}

const droppedFlag = "The messages are still stored. The flag --dropped selects them by whether another route has sent them."

func heirSends(route string) string {
	return "route " + route + " now subscribes to the topic, and sends those that no route has sent"
}

// replayDropped returns the words of the command that makes a route send what others have dropped.
func replayDropped(route string) string {
	return "replay " + cmdline.Flag("route", route) + " --state skipped,unrouted --dropped unsent"
}

// heir returns a route that takes the topic and does more than print it, or nil.
func (s *Status) heir(topic string) *RouteStatus {
	for i := range s.Routes {
		r := &s.Routes[i]
		if topics.Match(r.Topics, topic) && !slices.Contains(r.Destinations, coverage.Stdout) {
			return r
		}
	}
	return nil
}
