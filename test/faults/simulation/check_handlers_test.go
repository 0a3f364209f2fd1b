package simulation

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

// handlerCalls checks the batches that a handler has got a message in, and what it was told about the message.
func (c *checker) handlerCalls(route int, m *message) {
	d := &m.on[route]
	for i, a := range d.attempts {
		r := a.by.routes[route]
		if r.Mode != handler {
			continue
		}
		fewest, most := 0, c.mostAttempts(route, m, a.from-time.Nanosecond)
		countedAnew := d.did(admin.Retry, span{0, a.from}) || d.did(admin.Replay, span{0, a.from})
		if !countedAnew {
			fewest = fewestAttempts(route, d.attempts[:i], a)
		}
		spent, alone := a.told.Number-1, a.batch == 0
		isLast := alone && (a.told.Number >= r.maxAttempts() || a.isGiveUp())
		enqueued := span{m.tx.from - c.slack(), m.tx.plus(c.slack()).to}
		enqueuedAt := a.told.EnqueuedAt.Sub(c.past.origin)

		broken := func(r rule, format string, args ...any) {
			c.report(violation{rule: r, route: route, message: m, attempt: a}, "is handled at %v %s", a.from, fmt.Sprintf(format, args...))
		}
		switch {
		case a.batch > r.BatchSize:
			broken(ruleBatch, "in a batch of %d", a.batch)
		case !alone && spent > 0:
			broken(ruleBatch, "in a batch, after %d attempts", spent)
		case spent < fewest || spent > most:
			broken(ruleTold, "as attempt %d, but has spent %d to %d", a.told.Number, fewest, most)
		case a.told.Last != isLast:
			broken(ruleTold, "as attempt %d of %d, with Last set to %t", a.told.Number, r.maxAttempts(), a.told.Last)
		case c.timed && !enqueued.contains(enqueuedAt):
			broken(ruleTold, "as enqueued at %v, but that was at %v", enqueuedAt, m.tx.from)
		}
	}
}
