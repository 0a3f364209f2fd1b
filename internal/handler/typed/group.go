package typed

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// group is the definitions with one name. It becomes one route, or one consumer.
type group struct {
	name    string
	kind    Kind
	options Options
	topics  []string
	events  contract.Events
	funcs   map[contract.Event]Func
	giveUps map[contract.Event]Func

	publisher outbox.Publisher // of a Publish
	consumer  inbox.Consumer   // nil: the messages come from the outbox
}

func newGroup(d Definition) *group {
	return &group{
		name: d.Name, kind: d.Kind, funcs: map[contract.Event]Func{}, giveUps: map[contract.Event]Func{},
		events: contract.Events{IgnoreOption: ".Ignoring(TYPE) to the handler"},
	}
}

// add merges a definition into the group. Give-up functions must come last.
func (g *group) add(d Definition) error {
	for _, eventType := range d.Ignored {
		g.events.Ignored = append(g.events.Ignored, contract.Event{Topic: d.Topic.Name, Type: eventType})
	}
	if d.IsGiveUp {
		return g.addGiveUp(d)
	}
	if d.Kind != g.kind {
		return fmt.Errorf("the name is used with %s and with %s: give each its own name", g.kind, d.Kind)
	}
	if !slices.Contains(g.topics, d.Topic.Name) {
		g.topics = append(g.topics, d.Topic.Name)
	}
	var errs []error
	for _, options := range d.Options {
		errs = append(errs, g.options.merge(options))
	}
	if d.Kind == Publish {
		errs = append(errs, g.addPublisher(d))
	} else {
		errs = append(errs, g.addFunc(d), g.addConsumer(d))
	}
	return errors.Join(errs...)
}

func (g *group) addPublisher(d Definition) error {
	switch {
	case d.FromBroker:
		return errors.New("the method From does not apply to Publish, which reads the outbox")
	case len(d.Ignored) > 0:
		return errors.New("the method Ignoring does not apply to Publish, which sends the whole topic")
	case d.Publisher == nil:
		return errors.New("the publisher is nil")
	case g.publisher != nil && !same(g.publisher, d.Publisher):
		return errors.New("the name is used with two publishers: give each its own name")
	}
	g.publisher = d.Publisher
	return nil
}

func (g *group) addFunc(d Definition) error {
	event := d.event()
	switch {
	case d.Func == nil:
		return fmt.Errorf("the function for %s is nil", event)
	case g.funcs[event] != nil:
		return fmt.Errorf("it has two functions for %s: give each its own name", event)
	}
	g.funcs[event] = d.Func
	g.events.Taken = append(g.events.Taken, event)
	return nil
}

func (g *group) addGiveUp(d Definition) error {
	event := d.event()
	switch {
	case d.Func == nil:
		return fmt.Errorf("the give-up function for %s is nil", event)
	case g.funcs[event] == nil:
		return fmt.Errorf("it has a give-up function for %s, but no function: pass the handler too, with the same name", event)
	case d.FromBroker || g.consumer != nil:
		return errors.New("a give-up function does not apply with From, because the broker decides when a message fails: use its dead letters")
	case d.Kind.giveUp() != g.kind.giveUp():
		return fmt.Errorf("%s does not fit a handler from %s: use %s", d.Kind.giveUp(), g.kind, g.kind.giveUp())
	case g.giveUps[event] != nil:
		return fmt.Errorf("it has two give-up functions for %s: remove one", event)
	}
	g.giveUps[event] = d.Func
	return nil
}

func (g *group) addConsumer(d Definition) error {
	switch {
	case !d.FromBroker:
		return nil
	case d.Consumer == nil:
		return errors.New("the consumer of From is nil")
	case g.consumer != nil && !same(g.consumer, d.Consumer):
		return errors.New("the name is used with two consumers: call From only once, or give each its own name")
	}
	g.consumer = d.Consumer
	return nil
}

// same reports whether two values are known to be equal. Neither may be nil.
func same(a, b any) bool {
	return reflect.ValueOf(a).Comparable() && a == b
}

// merge copies the fields that other sets.
func (o *Options) merge(other Options) error {
	var errs []error
	merged := reflect.ValueOf(o).Elem()
	for _, name := range other.set() {
		have, add := merged.FieldByName(name), reflect.ValueOf(other).FieldByName(name)
		if !have.IsZero() && !have.Equal(add) {
			errs = append(errs, fmt.Errorf("the option %s is both %v and %v, but the types of one name share their options: "+
				"give each its own name, or set it only once if the types must stay in order", name, have, add))
		}
		have.Set(add)
	}
	return errors.Join(errs...)
}

// set returns the names of the fields that are not zero.
func (o Options) set() (names []string) {
	value := reflect.ValueOf(o)
	for i := range value.NumField() {
		if !value.Field(i).IsZero() {
			names = append(names, value.Type().Field(i).Name)
		}
	}
	return names
}

// check returns the problems that relay.New does not find.
func (g *group) check() error {
	var errs []error
	o := g.options
	if g.name == "" {
		errs = append(errs, errors.New(`the name is empty: give it one, such as "billing"`))
	}
	errs = append(errs,
		CheckDuration("RetryInitial", o.RetryInitial),
		CheckDuration("RetryMax", o.RetryMax),
		CheckDuration("Timeout", o.Timeout),
	)
	if g.kind == Publish { // there it only limits replays
		errs = append(errs, CheckDuration("InboxRetention", o.InboxRetention))
	} else if o.InboxRetention > 0 {
		errs = append(errs, contract.CheckInboxRetention("the option InboxRetention", o.InboxRetention))
	}
	if o.Timeout < inbox.NoTimeout {
		errs = append(errs, fmt.Errorf("the option Timeout %v is negative: for no limit, use NoTimeout", o.Timeout))
	}
	if o.Timeout == inbox.NoTimeout && g.kind == Publish {
		errs = append(errs, errors.New("NoTimeout does not apply to Publish: leave the option Timeout out"))
	}
	if o.InboxRetention < relay.Keep {
		errs = append(errs, fmt.Errorf("the option InboxRetention %v is negative", o.InboxRetention))
	}
	if o.BatchSize != 0 && !g.kind.takesBatches() {
		errs = append(errs, fmt.Errorf("the option BatchSize does not apply to %s: use HandleBatch or HandleBatchSQL", g.kind))
	}
	if o.BatchSize < 0 || o.BatchSize > contract.MaxBatchSize {
		errs = append(errs, fmt.Errorf("the option BatchSize %d is not between 1 and %d", o.BatchSize, contract.MaxBatchSize))
	}
	if g.consumer != nil {
		o.Timeout, o.InboxRetention = 0, 0
		for _, name := range o.set() {
			errs = append(errs, fmt.Errorf("the option %s does not apply with From: the broker and its consumer decide that", name))
		}
	}
	return errors.Join(errs...)
}

// checkTypes returns an error if the group would stop at a type that another takes, and that is therefore in its topic.
func (g *group) checkTypes(all []*group) error {
	if g.kind == Publish {
		return nil
	}
	var errs []error
	for _, topic := range g.topics {
		var types []string
		for _, other := range all {
			for _, event := range other.events.Taken {
				if event.Topic == topic && !g.events.Takes(event) && !g.events.Ignores(event) {
					types = append(types, strconv.Quote(event.Type))
				}
			}
		}
		slices.Sort(types)
		if list := strings.Join(slices.Compact(types), ", "); list != "" {
			errs = append(errs, fmt.Errorf("it would stop at each message of topic %q with a type that only other handlers take (%s): "+
				"give it a function for each, or add %s", topic, list, strings.Replace(g.events.IgnoreOption, "TYPE", list, 1)))
		}
	}
	return errors.Join(errs...)
}

// CheckDuration returns an error for an option that looks like a number without a unit.
func CheckDuration(option string, d time.Duration) error {
	if d <= 0 || d >= time.Millisecond {
		return nil
	}
	return fmt.Errorf("the option %s %v is below a millisecond: a bare number means nanoseconds, so give it a unit, such as %d * time.Second",
		option, d, int64(d))
}
