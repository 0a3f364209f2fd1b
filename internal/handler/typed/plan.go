package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Settings are what all handlers of a worker share.
type Settings struct {
	DB         pgstore.DB // for the handlers' transactions and inboxes
	Logger     *slog.Logger
	Middleware []inbox.Middleware
	// BatchMiddleware is for the batches from the outbox, which do not have Middleware.
	BatchMiddleware []BatchMiddleware
	// NoBroker gives the handlers that a broker would feed a route instead, in place of a Publish with their
	// name. It is for tests.
	NoBroker bool
}

// Plan is what a worker has to run.
type Plan struct {
	Schema    pgstore.Schema
	Routes    []relay.Route
	Schedules []relay.Schedule
	Consumers []Consumer
}

// Consumer is a handler that a broker feeds.
type Consumer struct {
	Name string
	Run  func(context.Context) error // like inbox.Consumer.Consume
}

// CheckInbox returns an error unless the store can record the consumer's messages. It commits nothing.
func (c Consumer) CheckInbox(ctx context.Context, store pgstore.Inbox) error {
	if _, err := contract.Recorded(ctx, store, c.Name, uuid.New()); err != nil {
		return fmt.Errorf("handler %q cannot use its inbox: %w", c.Name, err)
	}
	return nil
}

// NewPlan merges the definitions that have the same name. The error contains all their problems, except
// those that relay.New finds in the routes.
func NewPlan(settings Settings, definitions []Definition) (Plan, error) {
	var plan Plan
	var ofTopics, giveUps []Definition
	for i, d := range definitions {
		switch {
		case d.Kind == "":
			return Plan{}, fmt.Errorf("handler %d is the zero value: make it with a method of a topic, such as Handle", i+1)
		case d.Kind == Route && d.FromBroker:
			return Plan{}, fmt.Errorf("handler %q: From does not apply to Route, which reads the outbox", d.Name)
		case d.Kind == Route && len(d.Ignored) > 0:
			return Plan{}, fmt.Errorf("handler %q: Ignoring does not apply to Route, which gets all types", d.Name)
		case d.Kind == Route && len(d.Schedules) > 0:
			return Plan{}, fmt.Errorf("handler %q: Cron does not apply to Route, which has no topic of its own: use Publish", d.Name)
		case d.Kind == Route:
			plan.Routes = append(plan.Routes, d.Route)
		case d.IsGiveUp:
			giveUps = append(giveUps, d)
		default:
			ofTopics = append(ofTopics, d)
		}
	}
	ofTopics = append(ofTopics, giveUps...)
	schema, schemaErr := schemaOf(ofTopics)
	groups, groupErr := groupsOf(ofTopics)
	schedules, scheduleErr := schedulesOf(ofTopics)
	if err := errors.Join(schemaErr, groupErr, scheduleErr, checkConsumers(groups)); err != nil {
		return Plan{}, err
	}
	plan.Schema, plan.Schedules = schema, schedules
	settings.Logger = cmp.Or(settings.Logger, slog.Default())
	store := pgstore.Inbox{DB: settings.DB, Schema: schema}
	for _, g := range groups {
		h := handler{group: g, settings: settings, store: store, records: sideeffect.NewRecords(store)}
		if settings.NoBroker && feeds(g, groups) {
			continue
		}
		if g.consumer != nil && !settings.NoBroker {
			plan.Consumers = append(plan.Consumers, Consumer{g.name, h.consume})
			continue
		}
		plan.Routes = append(plan.Routes, h.route())
	}
	return plan, nil
}

// schemaOf returns the schema that all topics have.
func schemaOf(definitions []Definition) (pgstore.Schema, error) {
	if len(definitions) == 0 {
		return "", nil
	}
	first := definitions[0].Topic
	for _, d := range definitions {
		if d.Topic.Schema.Name() != first.Schema.Name() {
			return "", fmt.Errorf("topic %q is in schema %q, and topic %q in schema %q: run one worker for each schema",
				first.Name, first.Schema.Name(), d.Topic.Name, d.Topic.Schema.Name())
		}
	}
	return first.Schema, nil
}

// groupsOf keeps a Publish apart from a handler of the same name that a broker feeds. A handler that moves
// behind a broker needs both: its route's position, and its inbox.
func groupsOf(definitions []Definition) (groups []*group, err error) {
	consumes := map[string]bool{}
	for _, d := range definitions {
		if d.FromBroker {
			consumes[d.Name] = true
		}
	}
	type key struct {
		name     string
		consumes bool
	}
	byKey := map[key]*group{}
	var errs []error
	report := func(name string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("handler %q: %w", name, err))
		}
	}
	for _, d := range definitions {
		k := key{d.Name, consumes[d.Name] && d.Kind != Publish}
		if byKey[k] == nil {
			byKey[k] = newGroup(d)
			groups = append(groups, byKey[k])
		}
		report(d.Name, byKey[k].add(d))
	}
	for _, g := range groups {
		report(g.name, g.check())
		report(g.name, g.checkTypes(groups))
	}
	return groups, errors.Join(errs...)
}

// feeds reports whether the group is a Publish with the name of a handler behind a broker.
func feeds(g *group, groups []*group) bool {
	consumes := func(other *group) bool { return other.name == g.name && other.consumer != nil }
	return g.kind == Publish && slices.ContainsFunc(groups, consumes)
}

// checkConsumers returns an error if two handlers would take messages from each other.
func checkConsumers(groups []*group) error {
	consuming := slices.DeleteFunc(slices.Clone(groups), func(g *group) bool { return g.consumer == nil })
	for i, g := range consuming {
		for _, other := range consuming[:i] {
			if same(g.consumer, other.consumer) {
				return fmt.Errorf("handlers %q and %q have the same consumer, so each would get only some messages: "+
					"give each its own queue or consumer group", other.name, g.name)
			}
		}
	}
	return nil
}
