// Package publishers opens the destinations of routes. openers.go has a row for each broker.
package publishers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/cloudevents"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/prove/target"
	"github.com/postrider/postrider/relay"
)

// Set creates the routes' publishers. They share the clients for AWS.
type Set struct {
	awsClients
	stores []*largepayload.Store // of the opened routes

	printer *printer     // may be nil if nothing is published
	logger  *slog.Logger // may be nil if nothing is published

	opened []func() error // functions that close the opened clients
}

// Close closes all opened clients.
func (p *Set) Close() error {
	var errs []error
	for _, end := range p.opened {
		errs = append(errs, end())
	}
	return errors.Join(errs...)
}

// Open creates a route's publisher, with its format.
func (p *Set) Open(ctx context.Context, r *config.Route) (outbox.Publisher, error) {
	publisher, err := p.openBroker(ctx, r)
	events := cloudevents.Config{Source: r.SourceURI, Mode: cloudevents.Mode(r.ContentMode), JSONData: r.JSONData, DataRef: r.DataRef}
	if err == nil && r.DataRef { // S3 gets the data, and the event is made afterwards
		publisher, err = cloudevents.Publisher(publisher, events)
	}
	if err == nil && r.LargePayloads.To != "" {
		publisher, err = p.withLargePayloads(ctx, publisher, r.LargePayloads)
	}
	if err != nil || r.Format == "" || r.DataRef {
		return publisher, err
	}
	return cloudevents.Publisher(publisher, events)
}

func (p *Set) openBroker(ctx context.Context, r *config.Route) (outbox.Publisher, error) {
	o, err := p.opener(ctx, r.To.Scheme)
	if err != nil {
		return nil, err
	}
	publisher, end, err := o.Open(p, r)
	if err != nil {
		return nil, err
	}
	if end != nil {
		p.opened = append(p.opened, end)
	}
	return publisher, nil
}

// find returns the row of a scheme. It is empty if there is none.
func find(name string) Opener {
	if facts, ok := scheme.Find(name); ok {
		for _, o := range openers {
			if o.Scheme == facts.Schemes[0] {
				return o
			}
		}
	}
	return Opener{}
}

// opener returns the row of a scheme, after it has created the clients that the row needs.
func (p *Set) opener(ctx context.Context, name string) (Opener, error) {
	o := find(name)
	if o.Open == nil {
		return o, fmt.Errorf("no publisher for %s://", name)
	}
	if facts, _ := scheme.Find(name); facts.AWS != "" {
		return o, p.connect(ctx, "")
	}
	return o, nil
}

// QueueKeeps returns how long the route's queue keeps messages, and how long its dead-letter
// queue does. A time is 0 if it is not known. Call Open first.
func (p *Set) QueueKeeps(ctx context.Context, r *config.Route) (messages, deadLetters time.Duration, err error) {
	if keeps := find(r.To.Scheme).Retention; keeps != nil {
		return keeps(ctx, p, r.To)
	}
	return 0, 0, nil
}

// DeadLetters opens a broker's dead letters, and returns a function that closes them.
func DeadLetters(ctx context.Context, d config.Destination) (inbox.DeadLetters, func() error, error) {
	if find(d.Scheme).DeadLetters == nil {
		return nil, nil, fmt.Errorf("this command cannot move dead letters of %s", d.Scheme)
	}
	var p Set
	o, err := p.opener(ctx, d.Scheme)
	if err != nil {
		return nil, nil, err
	}
	letters, end, err := o.DeadLetters(&p, d)
	if end == nil {
		end = func() error { return nil }
	}
	return letters, end, err
}

// QueueName removes the scheme before the name of a queue, if dead letters can be moved there.
// Other texts stay as they are.
func QueueName(text string) string {
	before, name, found := strings.Cut(text, "://")
	if facts, _ := scheme.Find(before); found && facts.Names != nil && find(before).DeadLetters != nil {
		return name
	}
	return text
}

// CanProve reports whether postrider prove accepts the scheme.
func CanProve(name string) bool { return find(name).Target != nil }

// WholeTarget makes a destination of the --to of postrider prove. For a broker without a host, the
// scheme alone is enough there.
func WholeTarget(to string) string {
	name := strings.ToLower(strings.TrimRight(clean.Trim(to), ":/"))
	if facts, _ := scheme.Find(name); facts.Names != nil && CanProve(name) {
		return name + "://any"
	}
	return to
}

// CreateTarget creates the destination of a run of postrider prove. Without a scheme it is the
// built-in one. Any other scheme must pass CanProve.
func CreateTarget(ctx context.Context, to config.Destination, name string) (*target.Target, error) {
	if to.Scheme == "" {
		return target.BuiltIn()
	}
	var p Set
	o, err := p.opener(ctx, to.Scheme)
	if err != nil {
		return nil, err
	}
	return o.Target(ctx, &p, to, name)
}

// CheckRoute creates a route's publisher and closes it again. So its errors are reported
// together with all other problems in the settings.
func CheckRoute(ctx context.Context) func(*config.Route) error {
	var known Set
	return func(r *config.Route) error {
		_, err := known.Open(ctx, r)
		err = errors.Join(err, known.Close())
		known.opened, known.stores = nil, nil
		return err
	}
}

// Routes creates the relay's routes, and begins to delete their old payloads in S3. end stops that,
// and closes their publishers. If something is wrong, the error contains the problems of all routes.
// The destination stdout: prints to out, and calls closed if the reader of out has ended.
func Routes(ctx context.Context, c *config.Config, out io.Writer, closed func(error), logger *slog.Logger) (made []relay.Route, end func() error, err error) {
	var (
		wrong []error
		known = Set{printer: newPrinter(out, closed), logger: logger}
	)
	for i := range c.Routes {
		r := &c.Routes[i]
		publisher, err := known.Open(ctx, r)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s: route %s: %w", r.At, r.Name, err))
			continue
		}
		made = append(made, Route(r, publisher))
	}
	if err := errors.Join(wrong...); err != nil {
		return nil, nil, advice.Usage(errors.Join(err, known.Close()), "")
	}
	ctx, stop := context.WithCancel(ctx)
	var cleaning sync.WaitGroup
	for _, store := range known.stores {
		cleaning.Go(func() { store.Run(ctx) })
	}
	return made, func() error {
		if !contract.IsSingleRun(ctx) { // a single run cleans once, and waits for that
			stop()
		}
		cleaning.Wait()
		stop()
		return known.Close()
	}, nil
}

// Route converts a configured route.
func Route(r *config.Route, publisher outbox.Publisher) relay.Route {
	return relay.Route{
		Name: r.Name, Topics: r.Topics, Publisher: publisher,
		To: r.To.String(), Continue: r.Continue, Receipts: r.Receipts, TenantHeader: r.TenantHeader, DeletePrinted: r.DeletePrinted,
		Start: relay.Start(r.Start), Order: relay.Order(r.Order), OnFailure: relay.OnFailure(r.OnFailure),
		Retry: retry(r), InboxRetention: r.InboxRetention, Rate: r.Rate, TotalRate: r.TotalRate, Concurrency: r.Concurrency, PublishTimeout: r.PublishTimeout,
	}
}

// retry converts the retry settings. In the settings, a jitter of 0 means none. For the
// relay, 0 means the default, and a negative value means none.
func retry(route *config.Route) relay.RetryPolicy {
	r := route.Retry
	unset := config.Retry{
		MaxAttempts: defaults.MaxAttempts, Initial: defaults.RetryInitial, Factor: defaults.RetryFactor, Max: defaults.RetryMax, Jitter: defaults.RetryJitter,
	}
	if !route.RetrySet && r == unset { // a program may have changed the settings that it has loaded
		return relay.RetryPolicy{}
	}
	p := relay.RetryPolicy{MaxAttempts: r.MaxAttempts, Initial: r.Initial, Factor: r.Factor, Max: r.Max, Jitter: r.Jitter}
	if !route.MaxAttemptsSet && p.MaxAttempts == defaults.MaxAttempts {
		p.MaxAttempts = 0 // the relay treats an explicit value differently
	}
	if p.Jitter == 0 {
		p.Jitter = -1
	}
	return p
}
