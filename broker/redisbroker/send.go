package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

const (
	// A pipeline has at most this many messages and bytes. The client writes the whole pipeline
	// before it reads the first answer.
	pipelineMessages = 1000
	pipelineBytes    = 1 << 20
	// largeMessage is the size from which a message gets a pipeline of its own. If a value is
	// larger than proto-max-bulk-len, Redis closes the connection. That limit cannot be lower
	// than largeMessage (https://redis.io/docs/latest/develop/reference/protocol-spec/#bulk-strings;
	// config.c). So a message that is too large does not harm others.
	largeMessage = 1 << 20
	// limitTimeout is how long to wait for the server's proto-max-bulk-len.
	limitTimeout = 2 * time.Second
	limitName    = "proto-max-bulk-len"
	// discardTries is how often discardEnded looks for a connection that has ended. Other calls
	// may have taken it meanwhile.
	discardTries = 3
)

// item is one message that is being published.
type item struct {
	index        int // position in the results
	stream       string
	key          string
	values       []any
	size         int // bytes of all values
	largestValue int // bytes of the largest value
}

// Line implements waves.Item.
func (it item) Line() waves.Line { return waves.Line{Place: it.stream, Key: it.key} }

// Index implements waves.Item.
func (it item) Index() int { return it.index }

// errorPrefix returns the beginning of error texts.
func errorPrefix(stream string) string { return "redisbroker: stream " + strconv.Quote(stream) }

func (p *Publisher) item(m *outbox.Message) (item, error) {
	stream, err := p.stream.Expand(m)
	if err != nil {
		return item{}, err
	}
	it := item{stream: stream, key: m.Key}
	if it.values, err = encode(m); err != nil {
		return item{}, fmt.Errorf("stream %q: %w", stream, err)
	}
	for _, v := range it.values {
		size := 0
		switch v := v.(type) {
		case string:
			size = len(v)
		case []byte:
			size = len(v)
		}
		it.size += size
		it.largestValue = max(it.largestValue, size)
	}
	return it, nil
}

// call is one call of Publish.
type call struct {
	*Publisher
	results []outbox.Result
}

func (c *call) fail(it item, err error) { c.results[it.index] = outbox.Result{Err: err} }

// send splits the items into pipelines.
func (c *call) send(ctx context.Context, items []item) {
	for len(items) > 0 {
		n, size := 1, items[0].size
		for n < min(len(items), pipelineMessages) && size+items[n].size <= pipelineBytes && items[n].size < largeMessage {
			size += items[n].size
			n++
		}
		c.pipeline(ctx, items[:n])
		items = items[n:]
	}
}

// pipeline sends the items and waits for their answers. It returns early if ctx ends.
func (c *call) pipeline(ctx context.Context, items []item) {
	if ctx.Err() != nil {
		for _, it := range items {
			c.fail(it, outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: not sent: %w", errorPrefix(it.stream), ctx.Err()))))
		}
		return
	}
	pipe, options := c.cfg.Client.Pipeline(), c.addOptions()
	added := make([]*redis.StringCmd, len(items))
	for i := range items {
		added[i] = redis.NewStringCmd(ctx, slices.Concat([]any{"xadd", items[i].stream}, options, items[i].values)...)
		_ = pipe.Process(ctx, added[i]) // Process only queues the command
	}
	replicas := c.awaitReplicas(ctx, pipe)
	var err error
	// While go-redis waits for an answer, it ignores ctx, or looks at most at its deadline.
	if !answer.Await(ctx, func() { _, err = pipe.Exec(ctx) }) {
		for _, it := range items {
			c.fail(it, answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: no answer: %w", errorPrefix(it.stream), ctx.Err())))
		}
		return
	}
	var last error // the error after which Redis closed the connection
	for i := range items {
		if endsConnection(added[i].Err()) {
			last = added[i].Err()
		} else if last != nil && meaningOf(last) == answer.Refused {
			added[i].SetErr(last) // more useful than the error that the connection has ended
		}
		c.results[items[i].index] = c.result(ctx, &items[i], added[i], err, len(items) == 1)
	}
	if replicas != nil {
		c.failUnreplicated(items, replicas)
	}
	if last != nil {
		c.discardEnded(ctx)
	}
}

// discardEnded makes go-redis notice that a connection has ended. Otherwise go-redis would use
// it for the next pipeline.
func (c *call) discardEnded(ctx context.Context) {
	for range discardTries {
		pipe := c.cfg.Client.Pipeline()
		pipe.Ping(ctx)
		var err error
		if !answer.Await(ctx, func() { _, err = pipe.Exec(ctx) }) || err == nil {
			return
		}
	}
}

// addOptions returns the arguments of XADD between the stream and the fields.
func (p *Publisher) addOptions() (args []any) {
	if p.cfg.MustExist {
		args = append(args, "nomkstream")
	}
	switch {
	case p.cfg.MaxLen > 0:
		args = append(args, "maxlen", "~", p.cfg.MaxLen)
	case p.cfg.MaxAge > 0:
		args = append(args, "minid", "~", time.Now().Add(-p.cfg.MaxAge).UnixMilli())
	}
	return append(args, "*")
}

// awaitReplicas ends the pipeline with WAIT. It returns nil without WaitReplicas.
func (c *call) awaitReplicas(ctx context.Context, pipe redis.Pipeliner) *redis.IntCmd {
	if c.cfg.WaitReplicas == 0 {
		return nil
	}
	replicas := redis.NewIntCmd(ctx, "wait", c.cfg.WaitReplicas, c.cfg.WaitTimeout.Milliseconds())
	_ = pipe.Process(ctx, replicas) // Process only queues the command
	return replicas
}

// result returns the result of one message. all is the error of the pipeline. go-redis gives
// that error to none of the commands, or to all of them, also to those that were answered
// before.
func (c *call) result(ctx context.Context, it *item, added *redis.StringCmd, all error, alone bool) outbox.Result {
	id, err := added.Result()
	if id != "" {
		return outbox.Result{BrokerID: id}
	}
	if err == nil {
		if err = all; err == nil {
			err = errors.New("no answer")
		}
	}
	what := fmt.Errorf("%s: %w", errorPrefix(it.stream), err)
	switch {
	case errors.Is(err, redis.Nil):
		what = &missingStream{it.stream}
	case isUnauthenticated(err):
		what = fmt.Errorf("%s: the server requires a password (in a URL: password_file=FILE): %w", errorPrefix(it.stream), err)
	case ctx.Err() != nil && !isUnsent(err):
		return outbox.Result{Err: answer.ClassifyContextEnd(ctx, what)}
	case alone && isBroken(err):
		return outbox.Result{Err: c.classifyBroken(ctx, it, what)}
	}
	return outbox.Result{Err: classify(what, c.stream.Derived())}
}

// classifyBroken classifies the error of a message that was sent alone when the connection
// ended. The message may have caused that.
func (c *call) classifyBroken(ctx context.Context, it *item, what error) error {
	if it.size >= largeMessage {
		if limit, ok := c.serverLimit(ctx); ok && it.largestValue > limit {
			return outbox.Permanent(fmt.Errorf("%s: a field has %d bytes, but the server allows %d (%s): %s", errorPrefix(it.stream), it.largestValue, limit, limitName, wire.TooLargeAdvice))
		}
	}
	return outbox.TimedOut(what) // the next message will show what was wrong
}

// serverLimit returns the largest value in bytes that the server takes. It returns false if the
// server does not tell.
func (c *call) serverLimit(ctx context.Context) (int, bool) {
	ctx, cancel := context.WithTimeout(ctx, limitTimeout)
	defer cancel()
	var values map[string]string
	if !answer.Await(ctx, func() { values = c.cfg.Client.ConfigGet(ctx, limitName).Val() }) {
		return 0, false
	}
	limit, err := strconv.Atoi(values[limitName])
	return limit, err == nil
}

// failUnreplicated fails the messages that too few replicas have.
func (c *call) failUnreplicated(items []item, replicas *redis.IntCmd) {
	n, err := replicas.Result()
	if err == nil && n >= int64(c.cfg.WaitReplicas) {
		return
	}
	for _, it := range items {
		if c.results[it.index].Err != nil {
			continue
		}
		if err != nil {
			c.fail(it, classify(fmt.Errorf("%s: wait for %d replicas: %w", errorPrefix(it.stream), c.cfg.WaitReplicas, err), false))
			continue
		}
		c.fail(it, outbox.Unavailable(fmt.Errorf("%s: only %d of %d replicas have the message after %v", errorPrefix(it.stream), n, c.cfg.WaitReplicas, c.cfg.WaitTimeout)))
	}
}
