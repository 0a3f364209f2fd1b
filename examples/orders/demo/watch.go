package demo

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/postrider/postrider/examples/orders/demo/journal"
	"github.com/postrider/postrider/examples/orders/page"
	"github.com/postrider/postrider/outbox"
)

const (
	// shownOrders is how many orders the page lists.
	shownOrders = 8
	// queryEvery is the least time between two looks at databases and queues,
	// while something changes, and idleEvery between two while nothing does.
	queryEvery = 200 * time.Millisecond
	idleEvery  = time.Second
	// queryShare keeps looking from being a burden: the pause after a look is
	// so many times as long as the look took.
	queryShare = 4
	// databasePatience is how long the database may take before the page says that it does not answer.
	databasePatience = 10 * time.Second
)

// watch is what the page shows: the journal's notes, and what databases and
// queues say, asked now and then.
type watch struct {
	*shop

	mu    sync.Mutex
	asked answers
}

// answers are what databases and queues said last.
type answers struct {
	orders       int
	ordering     bool // the number of orders changed during the look
	databaseAway bool
	outbox       page.Outbox
	stopped      map[string]outbox.State
	totals       []int
	queues       []depth
	mail         *page.Mail
	analytics    *page.Analytics
}

func newWatch(s *shop) *watch {
	return &watch{shop: s, asked: answers{totals: make([]int, len(s.reactions)), queues: make([]depth, len(s.reactions))}}
}

// run asks until ctx ends.
func (w *watch) run(ctx context.Context) error {
	var failed error
	for {
		_, _, changed := w.journal.Progress()
		begin := time.Now()
		err := w.refresh(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && failed == nil && !w.away.Load() {
			w.Logger.WarnContext(ctx, "the page cannot see everything", "error", err)
		}
		failed = err
		if !sleep(ctx, max(queryEvery, min(queryShare*time.Since(begin), databasePatience))) {
			return nil
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(idleEvery):
		}
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// refresh asks everybody, and keeps the last answers of those who give none. It follows the way of a
// message, so that it misses none that moves meanwhile. It counts the orders again at the end, so
// that a service never seems to have more than there are.
func (w *watch) refresh(ctx context.Context) error {
	before := w.answers()
	a := before
	first, databaseErr := w.askOutbox(ctx, &a)
	others := errors.Join(w.askQueues(ctx, &a), w.askServices(ctx, &a))
	if databaseErr == nil {
		a.orders, databaseErr = w.countOrders(ctx)
	}
	if a.databaseAway = databaseErr != nil; a.databaseAway {
		a.orders = before.orders
	}
	a.ordering = a.orders != first
	if ctx.Err() == nil && !reflect.DeepEqual(a, before) {
		w.mu.Lock()
		w.asked = a
		w.mu.Unlock()
		w.journal.Touch()
	}
	return errors.Join(databaseErr, others)
}

func (w *watch) answers() answers {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.asked
}

// askOutbox also returns how many orders there were before it asked.
func (w *watch) askOutbox(ctx context.Context, a *answers) (orders int, err error) {
	if orders, err = w.countOrders(ctx); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, databasePatience)
	defer cancel()
	counts, err := w.readOutbox(ctx)
	if err != nil {
		return 0, err
	}
	stopped, err := w.stoppedOrders(ctx)
	if err != nil {
		return 0, err
	}
	a.outbox, a.stopped = counts, stopped
	return orders, nil
}

func (w *watch) countOrders(ctx context.Context) (n int, err error) {
	ctx, cancel := context.WithTimeout(ctx, databasePatience)
	defer cancel()
	if err := w.peers.db.DB.QueryRowContext(ctx, `SELECT count(*) FROM orders`).Scan(&n); err != nil {
		return 0, fmt.Errorf("count the orders: %w", err)
	}
	return n, nil
}

func (w *watch) askQueues(ctx context.Context, a *answers) (err error) {
	if w.away.Load() && !w.onAWS() {
		return nil // it would wait for its timeout
	}
	queues := make([]depth, len(w.reactions))
	for i, r := range w.reactions {
		if queues[i].waiting, queues[i].dead, err = w.broker.Depth(ctx, r.name); err != nil {
			return err
		}
	}
	a.queues = queues
	return nil
}

func (w *watch) askServices(ctx context.Context, a *answers) (err error) {
	totals := make([]int, len(w.reactions))
	for i, r := range w.reactions {
		if totals[i], err = r.total(ctx); err != nil {
			return err
		}
	}
	a.totals = totals
	if w.mail != nil {
		a.mail = w.mail.box.look()
	}
	if w.analytics == nil {
		return nil
	}
	figures, err := lookAt(ctx, w.analytics, time.Now())
	if err == nil {
		a.analytics = figures
	}
	return err
}

// View implements page.Source.
func (w *watch) View() page.View {
	a, counts, relay := w.answers(), w.journal.Counts(), w.relay.State()
	v := page.View{
		Plain:    w.Plain,
		Database: w.peers.kind,
		Broker:   w.broker.Name(),
		Orders:   a.orders, Ordering: a.ordering, DatabaseAway: a.databaseAway,
		Commits: counts.Committed + counts.Later, Taken: counts.Taken, Sent: counts.Sent,
		Outbox:    a.outbox,
		Complete:  counts.Committed - counts.Open,
		Relay:     page.Relay{PID: relay.PID, Ready: relay.Ready, Away: relay.Away},
		Away:      w.away.Load(),
		Mail:      a.mail,
		Analytics: a.analytics,
	}
	for i, r := range w.reactions {
		c := counts.Services[i]
		v.Services = append(v.Services, page.Service{
			Name: r.name, Title: r.title, Queue: w.queue(r), Store: r.store, Unit: r.unit, One: r.one,
			Total: a.totals[i],
			// SQS does not tell how many messages a queue got. One whose answer was lost shows when it is handled.
			Queued:    max(c.Handled, counts.Sent) + int(w.poisoned.Load()),
			Delivered: c.Deliveries, Repeats: c.Repeats, Refused: c.Refusals,
			Waiting: a.queues[i].waiting, Dead: a.queues[i].dead, Failing: r.service.Waiting() > 0,
		})
	}
	for _, o := range w.journal.Newest(shownOrders) {
		v.Latest = append(v.Latest, shownOrder(o, a.stopped[o.ID]))
	}
	return v
}

func shownOrder(o journal.Order, stopped outbox.State) page.Order {
	since := func(t time.Time) time.Duration {
		if t.IsZero() {
			return page.Unknown
		}
		// The rest can be faster than the note of the commit.
		return max(t.Sub(o.Committed), 0)
	}
	shown := page.Order{
		ID: o.ID, Customer: o.Customer, AmountCents: o.AmountCents,
		Stopped: string(stopped), Taken: since(o.Taken), Sent: since(o.Sent),
	}
	for _, visit := range o.Visits {
		shown.Services = append(shown.Services, page.Passing{Out: since(visit.Began), Done: since(visit.Done), Repeats: visit.Repeats})
	}
	return shown
}

// Hops implements page.Source.
func (w *watch) Hops(after int) ([]page.Hop, int) {
	passages, n := w.journal.Passages(after)
	hops := make([]page.Hop, len(passages))
	for i, p := range passages {
		hops[i] = page.Hop{Message: p.Order, Hop: string(p.Hop)}
		if p.Hop == journal.Deliver {
			hops[i].Hop += "-" + w.reactions[p.Service].name
		}
	}
	return hops, n
}

// Changed implements page.Source.
func (w *watch) Changed() <-chan struct{} {
	_, _, changed := w.journal.Progress()
	return changed
}
