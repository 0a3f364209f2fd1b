package typed

import (
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/relay"
)

// schedulesOf returns the schedules of the definitions. relay.New finds those that contradict each other.
func schedulesOf(definitions []Definition) (all []relay.Schedule, err error) {
	var errs []error
	for _, d := range definitions {
		for _, s := range d.Schedules {
			s.Topic, s.Type, s.Route = d.Topic.Name, d.Type, d.Name
			if err := checkSchedule(d, s); err != nil {
				errs = append(errs, fmt.Errorf("handler %q: %w", d.Name, err))
			}
			all = append(all, s)
		}
	}
	return all, errors.Join(errs...)
}

func checkSchedule(d Definition, s relay.Schedule) error {
	if d.FromBroker {
		return errors.New("the method Cron does not apply with From: call it on the Publish that sends the topic to the broker")
	}
	times, err := cron.Parse(s.Cron, s.TimeZone)
	if err != nil {
		return err
	}
	sample := schedules.Run{Topic: s.Topic, Type: s.Type, At: times.Next(time.Now())}.Message()
	if err := d.Decode(sample); err != nil {
		return fmt.Errorf("the topic refuses the payload of a run, %s: declare it with postrider.Run: %w", sample.Payload, err)
	}
	return nil
}
