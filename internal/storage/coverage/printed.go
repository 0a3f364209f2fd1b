package coverage

import (
	"slices"

	"github.com/postrider/postrider/internal/text/topics"
)

// A route that only prints may be somebody's look at the messages, or their real way out. Beside
// routes that send, its messages are treated in one of three ways:
//
//   - If it takes "**", printing is no outcome: they are unrouted.
//   - If it names its topics, they are unrouted and stay, but status does not report them as a problem.
//   - If it also has Subscriber.DeletePrinted, they are sent.

// configurePrinted stores Subscriber.DeletePrinted. Topics that the route has lost keep the setting,
// so that their printed messages stay sent.
func (c *Cursor) configurePrinted(s Subscriber, own *Subscription) {
	r := &c.record
	if !r.Debug || !s.DeletePrinted {
		r.DeletePrinted = nil
		return
	}
	r.DeletePrinted = topics.Union(r.DeletePrinted, s.Topics)
}

// addPrinting adds the routes that only print, on a shard that also has others.
func (s *Shard) addPrinting() {
	for _, c := range s.Cursors {
		switch patterns := c.record.DeletePrinted; {
		case !c.record.Debug:
		case len(patterns) > 0:
			// The route may have printed other topics before it had the setting.
			s.count(c, c.handled().within(patterns), c.debts().within(patterns))
		case !slices.Contains(c.Wanted(), "**"):
			s.printing = append(s.printing, c)
		}
	}
}

// delivers reports whether a counted route takes the topic, and its outcomes count for that topic.
func (s *Shard) delivers(c *Cursor, topic string) bool {
	return s.outcomesCount(c, topic) && c.Takes(topic)
}

// outcomesCount reports whether the topic's messages are sent when the route has settled them.
func (s *Shard) outcomesCount(c *Cursor, topic string) bool {
	return !c.record.Debug || !s.sends || topics.Match(c.record.DeletePrinted, topic)
}

// printed returns the numbers at which a route that names the topic prints its messages, and no
// other route could or should have sent them.
func (s *Shard) printed(topic string) (numbers Set) {
	for _, c := range s.printing {
		if c.Takes(topic) {
			numbers = numbers.Union(c.handled().of(topic))
		}
	}
	if len(numbers) == 0 {
		return nil
	}
	for _, c := range s.counted {
		if s.delivers(c, topic) {
			return nil
		}
		numbers = numbers.Minus(s.missed(c, topic))
	}
	return numbers
}

// OnlyPrinted returns the topics whose messages retention keeps because they are only printed, by route.
func (s *Shard) OnlyPrinted() map[string][]string {
	var sent []string
	for _, c := range s.counted {
		sent = append(sent, c.Wanted()...)
	}
	byRoute := map[string][]string{}
	for _, c := range s.printing {
		for _, pattern := range c.Wanted() {
			if !topics.Covers(sent, []string{pattern}) {
				byRoute[c.Route] = append(byRoute[c.Route], pattern)
			}
		}
	}
	return byRoute
}
