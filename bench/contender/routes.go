package contender

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// routesOf returns the routes of a relay. Each takes all topics.
func routesOf(o Options, sink *Sink) (routes []relay.Route) {
	all := []string{"**"}
	if o.Routes == 0 {
		return []relay.Route{{Name: o.Reader, Topics: all, Publisher: &publisher{sink: sink, verify: o.Verify}}}
	}
	for n := range o.Routes {
		routes = append(routes, relay.Route{Name: fmt.Sprintf("%s-%d", o.Reader, n), Topics: all, Publisher: routePublisher{sink, n}})
	}
	return routes
}

// routePublisher gives the sink the number of its route in place of the message's.
type routePublisher struct {
	sink  *Sink
	route int
}

func (p routePublisher) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	p.sink.Mark(p.route)
	p.sink.Batch(len(msgs))
	return make([]outbox.Result, len(msgs))
}

// Statements counts what this process's relay has sent to PostgreSQL.
var Statements atomic.Int64

// statementCounter is a tracer of pgx that adds to Statements.
type statementCounter struct{}

func (statementCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	Statements.Add(1)
	return ctx
}

func (statementCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	Statements.Add(int64(data.Batch.Len()))
	return ctx
}

func (statementCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (statementCounter) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (statementCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}
