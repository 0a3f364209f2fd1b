package relay

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
)

// Schedule enqueues a message, called a run, at each time of a cron expression. Its key is the topic, and its payload is
// {"at": TIME}. Any number of relays may have the schedule: each time gets one run. After an absence, only the newest time does.
//
// A run that fails does not block the later ones. A run that has not begun expires when there is a newer one, which takes
// its turn. A relay does not start if a running one with other routes has a different schedule for the topic.
type Schedule struct {
	// Topic is the topic of the runs. It can have only one schedule. Required.
	Topic string
	// Type is the event type of the runs. The default is none.
	Type string
	// Cron has five fields: minute, hour, day of month, month and day of week. It may also be a shorthand such as
	// "@daily". Required.
	Cron string
	// TimeZone is a name of the IANA database, such as "Europe/Berlin". The default is UTC.
	TimeZone string
	// Route names the route that the schedule belongs to. The schedule counts as removed once a relay serves that route
	// without it. The default is the first route that names the topic, or else takes it, or else the first of all.
	Route string
}

// recurrence is a Schedule that has been checked.
type recurrence struct {
	schedules.Report // Routes is set when the relay knows their stored names
	times            cron.Schedule
	route            string    // Schedule.Route, and then the stored name
	id               uuid.UUID // of its row, which keeps it also if a failover has lost the row
}

// parseSchedules returns one schedule for each topic, in the order of the topics.
func parseSchedules(given []Schedule, routes []Route) (all []recurrence, err error) {
	var errs []error
	byTopic := schedules.OnePerTopic{}
	for _, s := range given {
		times, err := cron.Parse(s.Cron, s.TimeZone)
		sample := outbox.Message{Topic: s.Topic, Type: s.Type}
		if s.Route != "" && !slices.ContainsFunc(routes, func(r Route) bool { return r.Name == s.Route }) {
			err = errors.Join(err, fmt.Errorf("the relay has no route %q", s.Route))
		}
		if err := errors.Join(sample.Validate(), err); err != nil {
			errs = append(errs, fmt.Errorf("schedule of topic %q: %w", s.Topic, err))
			continue
		}
		report := schedules.Report{Topic: s.Topic, Type: s.Type, Cron: times.Text, TimeZone: times.Zone.String()}
		isFirst, err := byTopic.Add(report.Definition(), "")
		if isFirst {
			all = append(all, recurrence{Report: report, times: times, route: s.Route, id: uuid.New()})
		}
		errs = append(errs, err)
	}
	slices.SortFunc(all, func(a, b recurrence) int { return cmp.Compare(a.Topic, b.Topic) })
	return all, errors.Join(errs...)
}
