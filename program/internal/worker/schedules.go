package worker

import (
	"errors"
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/relay"
)

// schedules returns the handlers' schedules. relay.New would find their mistakes too, but only
// after the database has answered, and without the names of handlers.
func (s start) schedules() (all []relay.Schedule, err error) {
	byTopic := schedules.OnePerTopic{}
	for _, h := range s.Handlers {
		for _, given := range h.Schedules {
			own, err := given.check(h, s.TimeZoneOption)
			if err != nil {
				return nil, fmt.Errorf("handler %q: %w", h.Name, err)
			}
			definition := schedules.Definition{Topic: own.Topic, Type: own.Type, Cron: own.Cron, TimeZone: own.TimeZone}
			if _, err := byTopic.Add(definition, fmt.Sprintf("of handler %q", h.Name)); err != nil {
				return nil, err
			}
			all = append(all, own)
		}
	}
	return all, nil
}

// check returns the schedule in a form that can be compared.
func (s schedule) check(h handler, timeZoneOption string) (relay.Schedule, error) {
	if s.Topic == "" {
		if len(h.Topics) != 1 || strings.Contains(h.Topics[0], "*") {
			return relay.Schedule{}, errors.New("cron needs exactly one topic for its runs, and no pattern: " +
				"give the schedule a handler of its own")
		}
		s.Topic = h.Topics[0]
	}
	expression, err := cron.ParseExpression(s.Cron)
	if err != nil {
		return relay.Schedule{}, err
	}
	zone, err := cron.LoadZone(s.TimeZone)
	if err != nil {
		return relay.Schedule{}, fmt.Errorf("%s: %w", timeZoneOption, err)
	}
	return relay.Schedule{Topic: s.Topic, Type: s.Type, Cron: expression.Text, TimeZone: zone.String(), Route: h.Name}, nil
}
