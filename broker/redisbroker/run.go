package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// runScript adds entries until Redis refuses one, and returns their ids. Its arguments are pairs:
// a place among the arguments of XADD after the stream, and a new value for it. A negative place is the
// last one of an entry. So a value that the entry before has too is neither sent nor parsed again.
//
// A pipeline goes on after an error, and so does MULTI
// (https://redis.io/docs/latest/develop/using-commands/transactions/#errors-inside-a-transaction).
// A script is one command, and nothing runs beside it
// (https://redis.io/docs/latest/develop/programmability/eval-intro/). EVAL sends it each time, so it
// also works on a server that has lost its scripts.
const runScript = `local ids, entry, args, stream, call = {}, {}, ARGV, KEYS[1], redis.pcall
for at = 1, #args, 2 do
	local place = args[at] + 0
	if place > 0 then
		entry[place] = args[at + 1]
	else
		entry[-place] = args[at + 1]
		local id = call('XADD', stream, unpack(entry, 1, -place))
		if type(id) ~= 'string' then break end
		ids[#ids + 1] = id
	end
end
return ids`

const (
	// runValues limits the values of an entry in a run. Lua's unpack fails at about 8000.
	runValues = 1000
	// scriptPause is how long a server that allows no script is not asked again.
	scriptPause = time.Minute
)

// Pipeline implements outbox.Pipeliner. Several messages of one key are sent in one Lua script,
// which requires the permission EVAL. Without it, they are sent one at a time.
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
	first, args := p.runCommand(msgs)
	if args == nil {
		return nil
	}
	c, prefix := &call{Publisher: p}, errorPrefix(first.stream)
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
		if isDenied(reply, "eval") || redis.HasErrorPrefix(reply, "unknown command") {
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
		if c.failUnreplicated([]item{first}, replicas); c.results[0].Err != nil {
			return c.results[:1]
		}
	}
	return c.results
}

// runCommand returns the command for as many of the messages as fit into one, or nil.
func (p *Publisher) runCommand(msgs []outbox.Message) (first item, args []any) {
	options, size := p.addOptions(), 0
	var before []any
	for i := range msgs {
		it, err := p.item(&msgs[i])
		if size += it.size; err != nil || size > pipelineBytes || len(it.values) > runValues || i > 0 && it.stream != first.stream {
			break
		}
		if i == 0 {
			first, args = it, append(make([]any, 0, 5*len(msgs)), "eval", runScript, 1, it.stream)
			for at, option := range options {
				args = append(args, at+1, option)
			}
		}
		payload := len(it.values) - 1
		for at, text := range it.values[:payload] {
			if at >= len(before) || text != before[at] {
				args = append(args, len(options)+at+1, text)
			}
		}
		args, before = append(args, -len(options)-payload-1, it.values[payload]), it.values[:payload]
	}
	return first, args
}
