package redisbroker

import (
	"context"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that the stream exists only if MustExist is set,
// because otherwise Redis creates a missing stream.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found, stream := outbox.Checked{Partly: p.stream.Derived()}, p.stream.String()
	var pinged *redis.StatusCmd
	var there *redis.IntCmd // nil: Check did not ask
	if !answer.Await(ctx, func() {
		pinged = p.cfg.Client.Ping(ctx)
		if pinged.Err() == nil && p.cfg.MustExist && !found.Partly {
			there = p.cfg.Client.Exists(ctx, stream)
		}
	}) {
		return found, answer.ClassifyContextEnd(ctx, fmt.Errorf("redisbroker: no answer: %w", ctx.Err()))
	}
	switch err := pinged.Err(); {
	case isDenied(err, "ping"): // we are logged in, but may run few commands
		return found, nil
	case err != nil:
		return found, classify(fmt.Errorf("redisbroker: %w", err), false)
	case there == nil:
		return found, nil
	}
	switch n, err := there.Result(); {
	case isDenied(err, "exists"):
		found.Unknown = fmt.Sprintf("whether stream %q exists: %v", stream, err)
		return found, nil
	case err != nil:
		return found, classify(fmt.Errorf("%s: %w", errorPrefix(stream), err), false)
	case n == 0:
		return found, outbox.Refused(&missingStream{stream})
	}
	return found, nil
}

// isDenied reports whether the user has no permission to run this command.
func isDenied(err error, command string) bool {
	return err != nil && strings.HasPrefix(err.Error(), "NOPERM") && strings.Contains(err.Error(), "'"+command+"'")
}
