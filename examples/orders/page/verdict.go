package page

import (
	"fmt"
	"strings"
)

// settled reports whether everything that was ordered has reached everybody.
func (v *View) settled() bool {
	for _, s := range v.Services {
		if s.Total != v.Orders || s.Waiting > 0 {
			return false
		}
	}
	return v.Outbox.Waiting == 0 && v.Outbox.Failed == 0 && !v.Ordering && !v.DatabaseAway
}

// moving reports whether any message will get further without an operator.
func (v *View) moving() bool {
	for _, s := range v.Services {
		if s.Waiting > 0 {
			return true
		}
	}
	return v.Ordering || !v.Outbox.Paused && v.Outbox.Waiting > v.Outbox.Blocked
}

func (v *View) deadLetters() (n int) {
	for _, s := range v.Services {
		n += s.Dead
	}
	return n
}

// Verdict is what the totals and the outbox say, in a few sentences.
func (v *View) Verdict() string {
	if v.DatabaseAway {
		return v.Database + " does not answer, so no order can be placed. Its numbers are from its last answer."
	}
	if v.Orders == 0 {
		return "No order yet."
	}
	least, most := v.Orders, 0
	for _, s := range v.Services {
		least, most = min(least, s.Total), max(most, s.Total)
	}
	everybody := "all " + words(len(v.Services)) + " services"
	if v.Plain {
		everybody = "fulfilment"
	}
	switch {
	case most > v.Orders:
		return fmt.Sprintf("%s more than ordered: something took effect twice.", number(most-v.Orders))
	case v.settled():
		return fmt.Sprintf("Nothing is lost: %s in %s, each once.", plural(v.Orders, "order"), everybody)
	}
	reached := fmt.Sprintf("%s of %s reached %s.", number(least), plural(v.Orders, "order"), everybody)
	return reached + " " + strings.Join(v.rest(), " ")
}

// rest says where the other messages are.
func (v *View) rest() (sentences []string) {
	o := v.Outbox
	switch failed := plural(o.Failed, "message") + " failed"; {
	case o.Failed > 0 && o.Blocked > 0:
		sentences = append(sentences, failed+", blocking "+number(o.Blocked)+" more.")
	case o.Failed > 0:
		sentences = append(sentences, failed+".")
	}
	if o.Discarded > 0 {
		sentences = append(sentences, "An operator discarded "+plural(o.Discarded, "message")+".")
	}
	if o.Paused {
		sentences = append(sentences, "The route is paused, with "+plural(o.Waiting, "message")+" waiting.")
	}
	if v.moving() {
		sentences = append(sentences, "More messages are on their way.")
	}
	if sentences == nil {
		sentences = append(sentences, "No message waits in the outbox or in a queue.")
	}
	return sentences
}
