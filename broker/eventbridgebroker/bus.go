package eventbridgebroker

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge/types"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// busName matches the name or ARN of a bus. Only buses of partners have a slash in their names, and
// they take no events from PutEvents:
// https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_CreateEventBus.html
var busName = regexp.MustCompile(`^(arn:[a-z-]+:events:[a-z0-9-]+:[0-9]{12}:event-bus/)?[\w.-]{1,256}$`)

func checkBus(name string) error {
	switch {
	case name == "":
		return errors.New("the event bus is missing: give its name, such as default, or its ARN")
	case !busName.MatchString(name):
		return errors.New("invalid event bus: EventBridge accepts names of 1 to 256 letters, digits, dots, hyphens and underscores, or arn:aws:events:REGION:ACCOUNT:event-bus/NAME")
	}
	return nil
}

// lookAgain is how long a bus counts as existing after it was seen.
const lookAgain = time.Minute

// buses sends events to buses. It implements awsmsg.Broker.
type buses struct {
	client *eventbridge.Client
	source string
	seen   sync.Map // time.Time by name
}

// Resolve implements awsmsg.Broker. It makes sure that the bus exists, because PutEvents does not:
// https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-putevents.html#eb-failure-handling
func (b *buses) Resolve(ctx context.Context, bus string) (string, error) {
	if at, ok := b.seen.Load(bus); ok && time.Since(at.(time.Time)) < lookAgain {
		return bus, nil
	}
	if err := b.describe(ctx, bus); err != nil && !awsmsg.IsDenied(err) { // Check warns of a missing right
		return "", err
	}
	b.seen.Store(bus, time.Now())
	return bus, nil
}

func (b *buses) describe(ctx context.Context, bus string, options ...func(*eventbridge.Options)) error {
	if _, err := b.client.DescribeEventBus(ctx, &eventbridge.DescribeEventBusInput{Name: &bus}, append(options, optionsFor(bus))...); err != nil {
		return awsmsg.Classify(ctx, fmt.Errorf("eventbridgebroker: look for bus %q: %w", bus, err))
	}
	return nil
}

// optionsFor returns the options for calls about a bus.
func optionsFor(bus string) func(*eventbridge.Options) {
	return func(o *eventbridge.Options) {
		o.HTTPClient = awsmsg.WrapHTTPClient(o.HTTPClient)
		if a, err := arn.Parse(bus); err == nil {
			o.Region = a.Region // only this region knows the bus
		}
	}
}

// Each rule costs a request, and a check has only a few seconds.
const (
	maxRulesChecked = 40
	rulesAtOnce     = 8
)

func once(o *eventbridge.Options) { o.Retryer = aws.NopRetryer{} }

// Look implements awsmsg.Broker.
func (b *buses) Look(ctx context.Context, bus string) (found outbox.Checked, err error) {
	if err := b.describe(ctx, bus, once); err != nil {
		return found, err
	}
	page, err := b.client.ListRules(ctx, &eventbridge.ListRulesInput{EventBusName: &bus}, once, optionsFor(bus))
	if awsmsg.IsDenied(err) {
		return outbox.Checked{Unknown: "whether the bus has a rule: " + err.Error()}, nil
	}
	if err != nil {
		return found, awsmsg.Classify(ctx, fmt.Errorf("eventbridgebroker: list the rules of bus %q: %w", bus, err))
	}
	// A rule without a pattern has a schedule, and matches no event.
	rules := slices.DeleteFunc(page.Rules, func(r types.Rule) bool {
		return r.State == types.RuleStateDisabled || aws.ToString(r.EventPattern) == ""
	})
	if aws.ToString(page.NextToken) != "" || len(rules) > maxRulesChecked {
		rules = rules[:min(len(rules), maxRulesChecked)]
		found.Unknown = fmt.Sprintf("whether all rules have targets: only %d were checked", len(rules))
	} else if len(rules) == 0 {
		found.Warnings = []outbox.Warning{{
			Problem: fmt.Sprintf("messages are dropped while bus %q has no rule that is enabled and has an event pattern", bus),
			Mend:    "create a rule and its target, with aws events put-rule and aws events put-targets",
		}}
	}
	idle, err := b.withoutTargets(ctx, bus, rules)
	if err != nil { // the bus has answered, and publishing does not need this
		found.Unknown = "whether all rules have targets: " + err.Error()
	}
	for _, name := range idle {
		found.Warnings = append(found.Warnings, outbox.Warning{
			Problem: fmt.Sprintf("rule %q of bus %q has no target, so messages that match only this rule are dropped", name, bus),
			Mend:    "give the rule a target with aws events put-targets, or disable it",
		})
	}
	return found, nil
}

// withoutTargets returns the names of the rules that have no target. With an error, it returns
// those that it has found.
func (b *buses) withoutTargets(ctx context.Context, bus string, rules []types.Rule) ([]string, error) {
	names := make([]string, len(rules))
	asking, ctx := errgroup.WithContext(ctx)
	asking.SetLimit(rulesAtOnce)
	for i, rule := range rules {
		asking.Go(func() error {
			out, err := b.client.ListTargetsByRule(ctx, &eventbridge.ListTargetsByRuleInput{EventBusName: &bus, Rule: rule.Name}, once, optionsFor(bus))
			if err == nil && len(out.Targets) == 0 {
				names[i] = aws.ToString(rule.Name)
			}
			return err
		})
	}
	err := asking.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), err
}
