package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Order says where a retry puts a message that does not block its key. It is empty if no later message of
// the key was sent or is about to be, or if the route is known to keep no order.
type Order string

// The values of Order.
const (
	// Overtaken means that the route has sent a later message of the key.
	Overtaken Order = "overtaken"
	// OrderUnknown means that it may have: retention has deleted later messages, or too many follow.
	OrderUnknown Order = "unknown"
	// Racing means that a later message of the key is unsent, and does not wait for this one.
	Racing Order = "racing"
)

const (
	// laterLook is the maximum number of messages that a retry examines on each shard of a route.
	laterLook = 500_000
	// firstLaterLook is the size of the first window. A busy key's next message is near.
	firstLaterLook = 500
	// defaultRetention is defaults.RetentionSent.
	defaultRetention = 24 * time.Hour
)

// foundOrders has the numbers of the messages with each Order, so that a confirmed retry need not search again.
type foundOrders map[orderIn]*numset.Set

type orderIn struct {
	foundIn
	order Order
}

func (f foundOrders) add(t *Touched) {
	at := orderIn{foundIn{t.Route, t.Shard}, t.Order}
	if f[at] == nil {
		f[at] = &numset.Set{}
	}
	f[at].Add(t.Seq, t.Seq)
}

func (f foundOrders) of(at foundIn, m *Item) Order {
	for _, order := range []Order{Overtaken, OrderUnknown, Racing} {
		if seqs := f[orderIn{at, order}]; seqs != nil && seqs.Has(m.Seq) {
			return order
		}
	}
	return ""
}

// orderCheck finds the Order of the messages of one retry. Keys have no index, so it reads each shard at most
// twice, and only as far as it must.
type orderCheck struct {
	admin     *Admin
	now       time.Time
	tails     map[int]int64
	unordered map[string]bool // by route
	retention time.Duration   // no younger message was deleted
	later     laterMessages
}

// laterMessages is what has been read of one shard of a route.
type laterMessages struct {
	at           foundIn
	onlyKey      *string // nil: all keys
	upTo         int64
	look, looked int
	// lastGap is the end of the last window in which a number has no message.
	lastGap int64
	keys    map[string]laterOfKey
}

func newLaterMessages(at foundIn, onlyKey *string) laterMessages {
	return laterMessages{at: at, onlyKey: onlyKey, look: firstLaterLook, keys: map[string]laterOfKey{}}
}

// laterOfKey has the last sent and the last unsent message of a key.
type laterOfKey struct{ sent, unsent turn }

// turn is a message's place in the order of its key.
type turn struct {
	seq int64
	due int64 // in Unix microseconds
}

func (t *turn) advance(m *Item) {
	t.seq, t.due = m.Seq, max(t.due, stored.EarliestSend(m.CreatedAt, m.NotBefore).UnixMicro())
}

// follows reports whether the turn is after the message's. A scheduled message joins its key when it is due.
func (t turn) follows(m *Item) bool {
	return t.seq > m.Seq && (m.NotBefore.IsZero() || t.due >= m.NotBefore.UnixMicro())
}

// keepsPlace reports whether the later messages of the key wait for the message.
func keepsPlace(m *Item) bool {
	return m.Holds || m.Replay == 0 && (m.State == outbox.StateRetrying || m.State == outbox.StatePending)
}

// checkOrder sets the Order of the messages that a retry sends at once.
func (c *messageChange) checkOrder(ctx context.Context, touched []Touched) (err error) {
	if c.request.Action != Retry {
		return nil
	}
	for i := range touched {
		t := &touched[i]
		if t.Left != "" || t.Key == "" || keepsPlace(&t.Item) || c.request.reschedules(&t.Item, c.layout.Now) {
			continue
		}
		if among := c.request.Among; among != nil && !c.request.DryRun {
			t.Order = among.orders.of(among.in(&t.Item), &t.Item)
			continue
		}
		if c.order == nil {
			c.order, err = c.admin.newOrderCheck(ctx, &c.layout)
		}
		if err == nil {
			t.Order, err = c.order.of(ctx, &t.Item)
		}
		if err != nil {
			return fmt.Errorf("look for later messages of the same keys: %w", err)
		}
		if c.request.DryRun && t.Order != "" {
			c.result.Found.orders.add(t)
		}
	}
	return nil
}

func (a *Admin) newOrderCheck(ctx context.Context, layout *Layout) (*orderCheck, error) {
	tails, err := a.store.Tails(ctx, layout.Shards)
	if err != nil {
		return nil, err
	}
	c := &orderCheck{admin: a, now: layout.Now, tails: tails, unordered: map[string]bool{}}
	// The settings only rule warnings out, so a retry works even if Status fails.
	if s, err := a.store.Status(ctx, StatusOptions{CountUpTo: 1, LookBack: 1}); err == nil {
		c.retention = s.shortestRetention()
		for i := range s.Routes {
			r := &s.Routes[i]
			c.unordered[r.Name] = len(r.Traffic) > 0 && !slices.ContainsFunc(r.Traffic, func(t RelayTraffic) bool { return !t.Unordered })
		}
	}
	return c, nil
}

// shortestRetention returns the time for which all relays keep sent messages, or 0 if that is not known.
func (s *Status) shortestRetention() time.Duration {
	if !s.Knows(FigureUnrouted) { // the retention is read with it
		return 0
	}
	var all []time.Duration
	for i := range s.Routes {
		keep, err := time.ParseDuration(s.Routes[i].RetentionSent)
		if err != nil { // with "keep", older messages may have been deleted before it was set
			keep = defaultRetention
		}
		all = append(all, keep)
	}
	if all == nil {
		return 0
	}
	return slices.Min(all)
}

// of returns the Order of a message. The messages of a shard must come together, in ascending order.
func (c *orderCheck) of(ctx context.Context, m *Item) (Order, error) {
	if c.unordered[m.Route] {
		return "", nil
	}
	l, tail := &c.later, c.tails[m.Shard]
	switch at := (foundIn{m.Route, m.Shard}); {
	case l.keys == nil || l.at != at: // the store finds one key's messages much faster than it returns all
		*l = newLaterMessages(at, new(m.Key))
	case l.onlyKey != nil && *l.onlyKey != m.Key:
		*l = newLaterMessages(at, nil)
	}
	l.upTo = max(l.upTo, m.Seq)
	for !l.keys[m.Key].sent.follows(m) && l.upTo < tail && l.looked < laterLook {
		if err := l.read(ctx, c.admin.store, tail); err != nil {
			return "", err
		}
	}
	switch key := l.keys[m.Key]; {
	case key.sent.follows(m):
		return Overtaken, nil
	// A rollback leaves a gap, too. But retention cannot have deleted what follows a young message.
	case l.upTo < tail, l.lastGap > m.Seq && Age(m.CreatedAt, c.now) >= c.retention:
		return OrderUnknown, nil
	case key.unsent.follows(m):
		return Racing, nil
	}
	return "", nil
}

// read reads the next window.
func (l *laterMessages) read(ctx context.Context, store Store, tail int64) error {
	w, err := store.Scan(ctx, Scan{
		Route: l.at.route, Shard: l.at.shard, After: l.upTo, UpTo: tail, Filter: Filter{Key: l.onlyKey}, Look: l.look, Limit: l.look,
	})
	if err != nil {
		return err
	}
	if !w.More {
		w.Last = tail
	}
	if int64(w.Looked) < w.Last-l.upTo {
		l.lastGap = w.Last
	}
	l.upTo, l.looked, l.look = w.Last, l.looked+w.Looked, min(4*l.look, window)
	for i := range w.Items {
		m := &w.Items[i]
		key := l.keys[m.Key]
		switch {
		case m.State == outbox.StateSent, m.Replay > 0:
			key.sent.advance(m)
		case keepsPlace(m), m.State == outbox.StateBlocked, m.State == Unknown:
			key.unsent.advance(m)
		default:
			continue
		}
		l.keys[m.Key] = key
	}
	return nil
}
