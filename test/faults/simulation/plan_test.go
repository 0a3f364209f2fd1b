package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/relay"
)

// plan describes one run. It is plain data, and the zero value of each optional field is its simplest
// case: printing and shrinking rely on both. Times are those of production. A backend in real time
// scales them down.
type plan struct {
	Seed      int64 // of the messages and their faults
	Shards    int
	Relays    int
	Limits    relay.Limits
	Retention relay.Retention
	Drain     time.Duration
	Sizes     contract.Sizes
	Page      int // the most messages that the store reads at once
	Lease     time.Duration
	Latency   time.Duration // the average round trip to the store
	Routes    []route
	Runs      cronRuns
	Steps     []step
}

func (p plan) lease() time.Duration { return cmp.Or(p.Lease, defaults.Lease) }

// window returns a number of messages that surely fit into a route's part of a relay's memory. Idle shards
// reserve much of that part.
func (p plan) window() int {
	messageBytes := max(1<<10, 2*p.largestPayload())
	messages := cmp.Or(p.Limits.InFlightMessages, defaults.InFlightMessages)
	return min(messages, int(cmp.Or(p.Limits.InFlightBytes, defaults.InFlightBytes))/messageBytes) / len(p.Routes) / 3
}

func (p plan) largestPayload() (bytes int) {
	for _, s := range p.Steps {
		if l, ok := s.Do.(load); ok {
			bytes = max(bytes, l.Bytes)
		}
	}
	return bytes
}

// hasTinyMemory reports whether a few messages fill a route's memory.
func (p plan) hasTinyMemory() bool { return p.window() < keySlots }

// holdsFewPerShard reports whether a route's memory has only a few places for each shard.
func (p plan) holdsFewPerShard() bool { return p.window()/p.Shards <= keySlots }

// oneMessageFillsMemory reports whether a route may be unable to read on while a single message waits.
func (p plan) oneMessageFillsMemory() bool {
	return p.Limits.InFlightBytes > 0 && 3*p.largestPayload() > int(p.Limits.InFlightBytes)/len(p.Routes)
}

// step starts an event. Events run concurrently.
type step struct {
	At time.Duration
	Do event
}

type event interface{ run(*world) }

// route is one version of a route's configuration. Routes are identified by their index in the plan,
// because a deploy can rename them.
type route struct {
	Settings       relay.Route // without a Publisher
	Mode           mode
	BatchSize      int            // only the mode handler uses it
	ExtraCalls     int            // likewise; see prefetcher
	Transactions   bool           // likewise: each call has one
	GiveUp         giveUpFunction // likewise
	LacksAddedType bool           // likewise: it has no function for addedType
	Off            bool           // relays do not serve it
	LacksContinue  bool           // with Off: they have it under a new name, which must wait
	LongRetries    bool           // it has no retry option, and a failure of any of its messages would block a key
	Receiver       receiver
	Schedules      []schedule // of the relays that serve it
}

// takes does not use topics.Matcher, so that the checker shares no code with the relay.
func (r route) takes(topic string) bool {
	return !r.Off && (slices.Contains(r.Settings.Topics, topic) || slices.Contains(r.Settings.Topics, "**"))
}

func (r route) maxAttempts() int {
	if r.LongRetries {
		return defaults.BlockingMaxAttempts
	}
	return cmp.Or(r.Settings.Retry.MaxAttempts, defaults.MaxAttempts)
}

// mode selects the optional interfaces of a route's publisher.
type mode string

const (
	batches mode = ""        // like SQS
	runs    mode = "runs"    // like Redis
	fenced  mode = "fenced"  // like Kafka with fencing
	webhook mode = "webhook" // one call per message, which may outlast a lease
	handler mode = "handler" // the same, without a check or a timeout
)

var modes = []mode{batches, runs, webhook, fenced, handler}

func (m mode) perMessage() bool { return m == webhook || m == handler }

// receiver describes what a route sends to.
type receiver struct {
	Placeholder placeholder   // each of its values is a destination of its own
	Latency     time.Duration // of a call
	SlowTopic   string        // calls with this topic take a second longer
	Limit       int           // it answers 429 above this many messages a second

	// The percentages of messages whose first attempts meet each fault.
	Retry, Fail, LostAck, Gateway, Hang, Long, Panic, Crash, Snooze int
}

type placeholder string

const perTopic, perKey placeholder = "{topic}", "{key}"

// destination names where a message goes.
func (r receiver) destination(topic, key string) string {
	switch r.Placeholder {
	case perTopic:
		return topic
	case perKey:
		return "key:" + key
	}
	return ""
}

// changes has a change for each field of relay.Route, one for the handler's code, and one for its schedules.
var changes = map[string]func(*route){
	"Topics":         func(r *route) { r.Settings.Topics = append(slices.Clone(r.Settings.Topics), newTopic) },
	"Topics/swap":    func(r *route) { r.Settings.Topics = append(slices.Clone(r.Settings.Topics[1:]), newTopic) },
	"Topics/remove":  func(r *route) { r.Settings.Topics = r.Settings.Topics[min(1, len(r.Settings.Topics)-1):] },
	"Name":           func(r *route) { r.Off = !r.Off }, // without Continue, a name is added or removed
	"Continue":       func(r *route) { r.Settings.Name, r.Settings.Continue = r.Settings.Name+"x", r.Settings.Name },
	"Publisher":      func(r *route) { r.Mode = modes[(slices.Index(modes, r.Mode)+1)%len(modes)] },
	"To":             func(r *route) { toggle(&r.Settings.To, "sqs://other") },
	"Start":          func(r *route) { toggle(&r.Settings.Start, relay.StartNow) },
	"Order":          func(r *route) { toggle(&r.Settings.Order, relay.OrderNone) },
	"OnFailure":      func(r *route) { toggle(&r.Settings.OnFailure, relay.Release) },
	"TenantHeader":   func(r *route) { toggle(&r.Settings.TenantHeader, tenantHeader) },
	"Retry":          func(r *route) { toggle(&r.Settings.Retry.MaxAttempts, 3) },
	"InboxRetention": func(r *route) { toggle(&r.Settings.InboxRetention, 10*time.Second) },
	"Rate":           func(r *route) { toggle(&r.Settings.Rate, 20) },
	"TotalRate":      func(r *route) { toggle(&r.Settings.TotalRate, 20) },
	"Concurrency":    func(r *route) { toggle(&r.Settings.Concurrency, 2) },
	"PublishTimeout": func(r *route) { toggle(&r.Settings.PublishTimeout, 2*time.Second) },
	"DeletePrinted":  func(r *route) { toggle(&r.Settings.DeletePrinted, true) },
	"Receipts":       func(r *route) { toggle(&r.Settings.Receipts, true) },
	"Function":       func(r *route) { r.LacksAddedType = false },
	"Cron":           swapMinutes,
}

const newTopic, tenantHeader = "new", "tenant"

// toggle sets a field that has its default to value, and any other to its default.
func toggle[T comparable](field *T, value T) {
	var zero T
	if *field != zero {
		value = zero
	}
	*field = value
}
