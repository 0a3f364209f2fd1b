package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/answer"
	"github.com/postrider/postrider/outbox"
)

// runScript adds entries until Redis refuses one, and returns their ids. Each entry is the number of
// its arguments, and then these arguments of XADD after the stream.
//
// A pipeline goes on after an error, and so does MULTI
// (https://redis.io/docs/latest/develop/using-commands/transactions/#errors-inside-a-transaction).
// A script is one command, and nothing runs beside it
// (https://redis.io/docs/latest/develop/programmability/eval-intro/). EVAL sends it each time, so it
// also works on a server that has lost its scripts.
const runScript = `local ids, at, args, stream, call = {}, 1, ARGV, KEYS[1], redis.pcall
while args[at] do
	local last = at + args[at]
	local id = call('XADD', stream, unpack(args, at + 1, last))
	if type(id) ~= 'string' then break end
	ids[#ids + 1], at = id, last + 1
end
return ids`

const (
	// runValues limits the values of an entry in a run. Lua's unpack fails at about 8000.
	runValues = 1000
	// scriptPause is how long a server that allows no script is not asked again.
	scriptPause = time.Minute
)

// Pipeline implements outbox.Pipeliner. A run is one Lua script, so it needs the permission EVAL.
// Without that, the messages of a key are sent one at a time.
func (p *Publisher) Pipeline(self outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	if self != p {
		return nil
	}
	return p.publishRun
}

func (p *Publisher) publishRun(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	if refused := p.scriptRefused.Load(); ctx.Err() != nil || refused != nil && time.Since(*refused) < scriptPause {
		return nil
	}
	items, args := p.runCommand(msgs)
	if len(items) == 0 {
		return nil
	}
	c, prefix := &call{Publisher: p}, errorPrefix(items[0].stream)
	pipe, added := p.cfg.Client.Pipeline(), redis.NewStringSliceCmd(ctx, args...)
	_ = pipe.Process(ctx, added) // Process only queues the command
	replicas := c.awaitReplicas(ctx, pipe)
	var err error
	if !answer.Await(ctx, func() { _, err = pipe.Exec(ctx) }) {
		return []outbox.Result{{Err: answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: no answer: %w", prefix, ctx.Err()))}}
	}
	if reply, refused := errors.AsType[redis.Error](added.Err()); refused {
		if endsConnection(reply) {
			c.discardEnded(ctx)
		}
		if redis.HasErrorPrefix(reply, "NOPERM") || redis.HasErrorPrefix(reply, "unknown command") {
			p.scriptRefused.Store(new(time.Now()))
		}
		return nil // Publish finds out whether XADD is refused, too
	}
	if err != nil {
		return []outbox.Result{{Err: classify(fmt.Errorf("%s: %w", prefix, err), false)}}
	}
	c.results = make([]outbox.Result, len(added.Val()))
	for i, id := range added.Val() {
		c.results[i].BrokerID = id
	}
	if replicas != nil && len(c.results) > 0 {
		if c.failUnreplicated(items[:1], replicas); c.results[0].Err != nil {
			return c.results[:1]
		}
	}
	return c.results
}

// runCommand returns the command for as many of the messages as fit into one.
func (p *Publisher) runCommand(msgs []outbox.Message) (items []item, args []any) {
	options, size := p.addOptions(), 0
	for i := range msgs {
		it, err := p.item(&msgs[i])
		if size += it.size; err != nil || size > pipelineBytes || len(it.values) > runValues || i > 0 && it.stream != items[0].stream {
			break
		}
		if i == 0 {
			items = make([]item, 0, len(msgs))
			args = append(make([]any, 0, 4+len(msgs)*(1+len(options)+len(it.values))), "eval", runScript, 1, it.stream)
		}
		items = append(items, it)
		args = append(append(append(args, len(options)+len(it.values)), options...), it.values...)
	}
	return items, args
}
