package postrider

import (
	"context"
	"errors"
	"fmt"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

var errNotRunning = errors.New("the worker is not running")

// Ready returns nil if the worker is running, the database answers, and each route can make progress.
// Otherwise the error says why not. It does not check the brokers behind Handler.From.
func (w *Worker) Ready(ctx context.Context) error {
	current := w.current.Load()
	if current == nil {
		return errNotRunning
	}
	select {
	case <-current.stopping:
		return errors.New("the worker is stopping")
	default:
	}
	if err := current.pool.Ping(ctx); err != nil {
		return fmt.Errorf("the database does not answer: %w", err)
	}
	if err := w.checkInbox(ctx, current); err != nil {
		return err
	}
	if current.relay == nil {
		return nil
	}
	routes := current.relay.Stats().Routes
	if len(routes) == 0 {
		return errors.New("the worker is waiting for its tables: if they are missing, call Migrate")
	}
	var errs []error
	for i := range routes {
		if reason := notReady(&routes[i]); reason != "" {
			errs = append(errs, fmt.Errorf("handler %q: %s", routes[i].Name, reason))
		}
	}
	return errors.Join(errs...)
}

// checkInbox checks the inbox for the handlers behind brokers. The check writes, so it stops once it has passed.
func (w *Worker) checkInbox(ctx context.Context, current *run) error {
	if len(w.plan.Consumers) == 0 || current.hasInbox.Load() {
		return nil
	}
	if err := w.plan.Consumers[0].CheckInbox(ctx, pgstore.Inbox{DB: current.pool, Schema: w.plan.Schema}); err != nil {
		return err
	}
	current.hasInbox.Store(true)
	return nil
}

// notReady returns why a route makes no progress, or "".
func notReady(route *relay.RouteStats) string {
	othersWork := route.DestinationsAway < route.DestinationsKnown && route.DestinationsKnown > 1
	switch {
	case route.Unfit != "":
		return route.Unfit
	case route.Stalled != "":
		return route.Stalled
	case len(route.ShardsFailing) > 0:
		return fmt.Sprintf("shard %d is stalled: %s", route.ShardsFailing[0].Shard, route.ShardsFailing[0].Error)
	case !route.Begun:
		return "starting"
	case !route.ReadingStopped.IsZero():
		return "reading has stopped, because too many messages wait for unavailable destinations"
	case route.BreakerOpen && !othersWork:
		return "unavailable: " + route.LastError
	}
	return ""
}

// Stats returns the statistics of this process's routes. They are empty unless the worker is
// running.
func (w *Worker) Stats() relay.Stats {
	current := w.current.Load()
	if current == nil || current.relay == nil {
		return relay.Stats{}
	}
	return current.relay.Stats()
}

// Status asks the database for the backlog and the failed messages of all routes, as `postrider status` does.
func (w *Worker) Status(ctx context.Context, options admin.StatusOptions) (admin.Status, error) {
	pool := w.pool
	if current := w.current.Load(); current != nil {
		pool = current.pool // it answers while the application's pool is exhausted
	}
	return admin.New(pgstore.NewAdmin(pool, w.plan.Schema)).Status(ctx, options)
}
