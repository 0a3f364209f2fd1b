package erasure

import (
	"cmp"
	"slices"
)

// TopicCount is the part of an erasure that has one topic.
type TopicCount struct {
	Topic    string `json:"topic"`
	Messages int    `json:"messages"`
	Timers   int    `json:"timers"`
}

// Topics counts by topic, the largest first. Before Run it counts what was found, and after a successful
// Run what was erased. The result is not nil.
func (p *Plan) Topics() []TopicCount {
	messages, timers := map[string]int{}, p.timers.byTopic
	for _, page := range p.pages {
		for _, topic := range page.topics {
			messages[topic.Value()]++
		}
	}
	all := []TopicCount{}
	for topic, count := range messages {
		all = append(all, TopicCount{Topic: topic, Messages: count, Timers: timers[topic]})
	}
	for topic, count := range timers {
		if messages[topic] == 0 {
			all = append(all, TopicCount{Topic: topic, Timers: count})
		}
	}
	slices.SortFunc(all, func(a, b TopicCount) int {
		return cmp.Or(cmp.Compare(b.Messages+b.Timers, a.Messages+a.Timers), cmp.Compare(a.Topic, b.Topic))
	})
	return all
}
