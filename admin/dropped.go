package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/text/topics"
)

// Fate says what has become of a dropped message: one that a route has not sent because it lost the
// topic. On that route, the message has failed, is scheduled, or is unrouted.
type Fate string

// The fates.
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

// Dropped counts by Fate the messages that have failed on a route because it lost their topic.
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

// text follows the number of the route's failed messages.
func (d *Dropped) text() string {
	parts := []string{fmt.Sprintf("no route has sent %d", d.Unsent)}
	if d.Waiting > 0 {
		parts = append(parts, fmt.Sprintf("another route is going to send %d", d.Waiting))
	}
	if d.Sent > 0 {
		parts = append(parts, fmt.Sprintf("route %s has sent %d", strings.Join(d.SentBy, " or "), d.Sent))
	}
	which := fmt.Sprint("the ", d.total())
	if d.AtLeast {
		which = fmt.Sprint("the first ", d.total())
	}
	return "; of " + which + " whose topic was removed, " + strings.Join(parts, ", ")
}

// droppedSteps returns the Next of a route with failed messages. It is empty if none was dropped.
func (r *RouteStatus) droppedSteps(failed int64, lastError string) string {
	route, d := shellword.Quote(r.Name), r.Dropped
	on := "--route " + route + " --state failed"
	if d == nil && lastError == coverage.DroppedError { // the store could not count them in time
		return "postrider list " + on + " --group    # shows which of them no route has sent"
	}
	if d == nil {
		return ""
	}
	var steps []string
	for _, heir := range d.SkippedBy {
		steps = append(steps, replayDropped(heir)+"    # sends those that no route has sent")
	}
	if d.Unsent > d.Skipped || d.AtLeast {
		steps = append(steps, "postrider retry "+on+" --dropped unsent    # after you have added the topic again: sends those that no route has sent")
	}
	if d.Waiting > 0 {
		steps = append(steps, "postrider list "+on+" --dropped waiting    # wait until the other route has sent these")
	}
	if d.Sent > 0 || d.AtLeast {
		steps = append(steps, "postrider discard "+on+" --dropped sent    # only those that another route has sent",
			"postrider retry "+on+" --dropped sent    # instead, if this route must send them too: after you have added the topic again")
	}
	if failed > d.total() {
		steps = append(steps, "postrider list "+on+" --group    # shows all causes")
	}
	return strings.Join(steps, "\n")
}

// replayDropped returns the command that makes a route send what others have dropped.
func replayDropped(route string) string {
	return "postrider replay --route " + shellword.Quote(route) + " --state skipped,unrouted --dropped unsent"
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
