package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/outbox"
)

// takes lists the states that each action accepts: all of them, and the usual ones. The
// usual states apply if a Request names neither states nor messages.
var takes = map[Action]struct{ all, usual []outbox.State }{
	Retry: {
		[]outbox.State{outbox.StateFailed, outbox.StateRetrying, outbox.StateExpired, outbox.StateDiscarded, outbox.StatePending},
		[]outbox.State{outbox.StateFailed},
	},
	Release: {[]outbox.State{outbox.StateFailed, outbox.StateRetrying}, []outbox.State{outbox.StateFailed}},
	Discard: {
		[]outbox.State{outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled, outbox.StateFailed, outbox.StateExpired, NoRoute},
		[]outbox.State{outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled, outbox.StateFailed},
	},
	Replay: {[]outbox.State{outbox.StateSent, Unknown, Skipped, NoRoute}, []outbox.State{outbox.StateSent}},
}

// Takes returns the message states that the action applies to.
func (a Action) Takes() []outbox.State { return takes[a].all }

// ErrTooWide means that a Request names no messages and has no filter. It would affect
// every message of every route.
var ErrTooWide = errors.New("no message ID or filter is given: this would affect every message of every route")

// ErrWrongState means that a Request names a state that the action does not accept.
var ErrWrongState = errors.New("wrong state")

// Request describes an action on messages.
type Request struct {
	// Action is what to do. Required.
	Action Action
	// Filter selects the messages. If it has no States and names no messages, the action applies to
	// the usual states. These are failed for Retry and Release; retrying, blocked, scheduled and
	// failed for Discard; and sent for Replay. Messages that are enqueued after the call began are
	// left out. At least one field is required. Without a Route the action applies to all routes,
	// so check Counts.FailedElsewhere of a dry run before a Discard.
	Filter Filter
	// Wide allows a Filter that is empty, or has only States. The default is false.
	Wide bool
	// DryRun finds the messages but changes nothing. The default is false.
	DryRun bool
	// Among limits the action to the messages that an earlier dry run found, so that it changes only
	// messages that somebody has reviewed, even if others match by now. A discard also skips those that
	// were failed or expired then, and have been retried since. It reports timers that have since fired or
	// been replaced as matched, but not changed. A retry reports the Order that the dry run found. The
	// default is nil: no such limit.
	Among *Found
	// Force also replays messages that are older than the consumers' inbox retention. These may
	// take effect again. The default is false.
	Force bool
	// SendEarly makes Retry send a discarded message at once, even if its NotBefore is in the future. By
	// default such a message is scheduled again.
	SendEarly bool
	// IncludeExpired makes Retry and Replay ignore Expires. By default they skip messages that are past
	// it, unless the Filter names messages or the state expired.
	IncludeExpired bool
	// By names the operator, and Note gives the reason. Both are recorded in the audit log.
	By, Note string
	// Each is called for every message that matches, before Act returns. The default is nil:
	// nothing is called.
	Each func(Touched)
	// Progress is called between the transactions, with the result so far. If it returns an error,
	// Act stops and returns that error. The Result is then exact. If the context ends instead, the
	// Result may lack the last transaction. The default is nil: nothing is called.
	Progress func(Result) error
}

// Touched is a message that matches a Request.
type Touched struct {
	Item // the message before the action
	// Changed means that the action was done on the message. It is false on a dry run. It
	// is also false if the message was being sent, had changed its state in the meantime,
	// or has a state that the action does not accept.
	Changed bool `json:"changed"`
	// Left is the reason why the message was left unchanged. It is empty if it was, and on a dry
	// run.
	Left string `json:"left,omitempty"`
	// Order is set if a retry sends the message after later ones of its key, or may do so.
	Order Order `json:"order,omitempty"`
}

// Result is the result of an action.
type Result struct {
	Action Action `json:"action"`
	DryRun bool   `json:"dry_run"`
	// Matched is the number of messages that match the request and have a state that the action
	// accepts.
	Matched int64 `json:"matched"`
	// Changed is the number of messages on which the action was done.
	Changed int64 `json:"changed"`
	// Counts describes the changed messages, or the matched ones on a dry run.
	Counts Counts `json:"counts"`
	// SkippedExpired is the number of messages that were left out because their Expires has passed.
	SkippedExpired int64 `json:"skipped_expired,omitempty"`
	// Forgotten is the number of messages that a replay without Force skipped, because they are
	// older than the consumers' inbox retention.
	Forgotten int64 `json:"forgotten,omitempty"`
	// Behind is the number of blocked messages that a release or a discard unblocks, or would on a dry
	// run, without those that it discards.
	Behind int64 `json:"behind,omitempty"`
	// CauseText is a human-readable form of the Filter's Cause. It is empty if no message has that
	// cause.
	CauseText string `json:"cause_text,omitempty"`
	// AuditID is the ID of the entry in the audit table. It is 0 if nothing was changed.
	AuditID int64 `json:"audit_id,omitempty"`
	// NotFound lists the messages that the request names and that do not exist.
	NotFound []NotFound `json:"not_found,omitempty"`
	// FailedOn has the routes on which the messages of Counts.FailedElsewhere have failed, each with
	// their states there: failed, retrying or both.
	FailedOn map[string][]outbox.State `json:"-"`
	// Found contains the messages that a dry run matched, for Request.Among.
	Found *Found `json:"-"`
}

// Found is a set of messages that a dry run matched. It uses 24 bytes of memory per message,
// and 48 bytes plus the key per timer.
type Found struct {
	shards   int // how many the store had then
	messages foundSet
	givenUp  foundSet     // for a discard: those that were failed or expired. They are not in messages
	timers   []foundTimer // in the order of their names
	orders   foundOrders  // for a retry
}

type foundSet map[foundIn][]foundMessage

type foundIn struct {
	route string
	shard int
}

// foundMessage has the id, too. After a failover the number may belong to another message.
type foundMessage struct {
	seq int64
	id  uuid.UUID
}

// add adds a message. Its number must be greater than all earlier ones of the same route and shard.
func (f *Found) add(action Action, item *Item) {
	set, at := f.messages, foundIn{item.Route, item.Shard}
	if action == Discard && isGivenUp(item) {
		set = f.givenUp
	}
	set[at] = append(set[at], foundMessage{item.Seq, item.ID})
}

// in returns where the message was during the dry run. A reshard may have moved it since, with its number.
func (f *Found) in(item *Item) foundIn { return foundIn{item.Route, item.Shard % f.shards} }

func (f *Found) has(set foundSet, item *Item) bool {
	all := set[f.in(item)]
	i, found := slices.BinarySearchFunc(all, item.Seq, func(m foundMessage, seq int64) int { return cmp.Compare(m.seq, seq) })
	return found && all[i].id == item.ID
}

// isGivenUp reports whether the relay has stopped trying to send the message.
func isGivenUp(item *Item) bool {
	return item.State == outbox.StateFailed || item.State == outbox.StateExpired
}

// Act applies the action to all matching messages. It uses transactions of at most MaxOperation
// messages. Each transaction also records what it did. A discard takes the messages that block a key
// last, so it frees none that it has yet to discard.
//
// After discarding pending messages that a relay may have in memory, Act waits until that relay
// has dropped them. This takes at most the length of its lease.
//
// After an error, the Result shows what was done before. The error is ErrNotFound if the
// request names messages and none of them exists, ErrNoRoute if the store does not know the
// route, and ErrTooWide or ErrWrongState for a request that is not allowed. It is ErrResharded if
// a reshard ended during the call. One between a dry run and the call does no harm.
func (a *Admin) Act(ctx context.Context, r Request) (Result, error) {
	result := Result{Action: r.Action, DryRun: r.DryRun}
	if r.DryRun {
		result.Found = &Found{messages: foundSet{}, givenUp: foundSet{}, orders: foundOrders{}}
	}
	kind, ok := takes[r.Action]
	if !ok {
		return result, fmt.Errorf("%q is not an action on messages", r.Action)
	}
	asked := r.Filter.recorded()
	asked.CauseText = ""
	if err := r.Filter.Validate(); err != nil {
		return result, err
	}
	from := a.sourceOf(r.Filter.States...)
	accepted, err := from.takes(r.Action)
	if err != nil {
		return result, err
	}
	layout, err := a.store.Layout(ctx)
	if err != nil {
		return result, err
	}
	if r.DryRun {
		result.Found.shards = layout.Shards
	}
	named := len(r.Filter.IDs)+len(r.Filter.Places) > 0
	r.IncludeExpired = r.IncludeExpired || named || slices.Contains(r.Filter.States, outbox.StateExpired)
	if !named {
		if err := r.narrow(accepted, kind.usual, layout.Now); err != nil {
			return result, err
		}
	}
	if err := r.selectUnrouted(); err != nil {
		return result, err
	}
	entry := &Entry{By: r.By, Action: string(r.Action), Route: asked.Route, Filter: &asked, Note: r.Note}
	run := &actionRun{request: &r, result: &result, entry: entry, layout: layout}
	changes := from.begin(run)
	var failed error
	missing, err := from.walk(ctx, r.Filter, nil, func() int { return MaxOperation }, func(end Ref, w Window) bool {
		if asked.Cause != "" && asked.CauseText == "" && len(w.Items) > 0 {
			asked.CauseText = errortext.Cause(w.Items[0].Error)
			if w.Items[0].Queued {
				asked.CauseText = queuedText
			}
			result.CauseText = asked.CauseText
		}
		failed = changes.apply(ctx, end, w.Items)
		if failed == nil {
			failed = run.progress()
		}
		return failed == nil
	})
	result.NotFound = missing
	err = changes.finish(ctx, cmp.Or(failed, err))
	if (err == nil || errors.Is(err, ErrNotFound)) && from == (messageSource{a}) && a.resharded(ctx, &layout) {
		err = ErrResharded
	}
	result.AuditID = entry.ID
	return result, err
}

// narrow checks the filter, and fills in the usual states and the end time.
func (r *Request) narrow(all, usual []outbox.State, now time.Time) error {
	f := &r.Filter
	if f.Route == "" && f.Topic == "" && f.Key == nil && f.Type == "" && f.Since.IsZero() && f.Until.IsZero() && !f.byAdmin() && !r.Wide {
		return ErrTooWide
	}
	if len(f.States) == 0 {
		f.States = usual
	}
	for _, s := range f.States {
		if !slices.Contains(all, s) {
			return fmt.Errorf("%w: %s does not work on %s messages, only on these: %s", ErrWrongState, r.Action, s, join(all))
		}
	}
	if f.Until.IsZero() || f.Until.After(now) {
		f.Until = now
	}
	return nil
}

// Counts describes the messages that an action changes. The fields after Routes count effects that
// may surprise an operator, and can overlap.
type Counts struct {
	// States counts the messages by their state before the action.
	States map[outbox.State]int64 `json:"states,omitempty"`
	// Routes counts them by route. The empty name is used for discarded messages that were
	// unrouted.
	Routes map[string]int64 `json:"routes,omitempty"`
	// FailedElsewhere counts, by route, the messages that a discard cancels on a route that would still
	// send them, and that have failed, or failed an attempt, on another route. It is set only in the final
	// Result.
	FailedElsewhere map[string]int64 `json:"failed_elsewhere,omitempty"`
	// Unsent counts the messages that are discarded before they were sent. NotDue counts those with a
	// NotBefore in the future.
	Unsent int64 `json:"unsent,omitempty"`
	NotDue int64 `json:"not_due,omitempty"`
	// Rescheduled counts the messages that wait for their NotBefore. Early counts those that are
	// sent before it.
	Rescheduled int64 `json:"rescheduled,omitempty"`
	Early       int64 `json:"early,omitempty"`
	// Expired counts the messages that are sent although their Expires has passed.
	Expired int64 `json:"expired,omitempty"`
	// OutOfOrder counts the messages that may arrive after later messages of their key.
	OutOfOrder int64 `json:"out_of_order,omitempty"`
	// Overtaken and OrderUnknown are the parts of a retry's OutOfOrder with that Order. Such a message can
	// overwrite newer data, so check both counts of a dry run first.
	Overtaken    int64 `json:"overtaken,omitempty"`
	OrderUnknown int64 `json:"order_unknown,omitempty"`
}

// detach copies the maps before they change, because Request.Progress may have kept the earlier ones.
func (c *Counts) detach() { c.States, c.Routes = maps.Clone(c.States), maps.Clone(c.Routes) }

// add counts a message that the request changes.
func (c *Counts) add(r *Request, t *Touched, now time.Time) {
	m := &t.Item
	if c.States == nil {
		c.States, c.Routes = map[outbox.State]int64{}, map[string]int64{}
	}
	c.States[m.State]++
	count := func(n *int64, condition bool) {
		if condition {
			*n++
		}
	}
	switch notDue := m.NotBefore.After(now); {
	case r.Action == Release:
	case r.Action == Discard:
		count(&c.Unsent, m.Replay == 0)
		count(&c.NotDue, m.Replay == 0 && notDue)
	case r.reschedules(m, now):
		c.Rescheduled++
	default:
		count(&c.Early, notDue)
		count(&c.Expired, r.Action.revives(m, now))
		count(&c.OutOfOrder, t.Order != "" || r.Action == Replay && m.Key != "")
		count(&c.Overtaken, t.Order == Overtaken)
		count(&c.OrderUnknown, t.Order == OrderUnknown)
	}
}

// reschedules reports whether a retry or a replay lets the message wait for its NotBefore.
func (r *Request) reschedules(m *Item, now time.Time) bool {
	return m.NotBefore.After(now) && (passedOver(m) || m.State == outbox.StateDiscarded && m.Replay == 0 && !r.SendEarly)
}

// addRoute counts a message by its route, after add.
func (c *Counts) addRoute(action Action, m *Item) {
	route := m.Route
	if action == Discard && (m.State == NoRoute || endedUnrouted(m)) { // it is discarded for all routes at once
		route = ""
	}
	c.Routes[route]++
}

// passedOver reports whether a replay would be the route's first attempt to send the message.
func passedOver(m *Item) bool { return m.State == Skipped || m.State == NoRoute }

// revives reports whether the action would send a message whose Expires has passed.
func (a Action) revives(m *Item, now time.Time) bool {
	return (a == Retry || a == Replay && !passedOver(m)) && !m.Expires.IsZero() && !m.Expires.After(now)
}
