package rabbitbroker

import (
	"context"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

const (
	// returnTime is how long the other messages of a key wait for a message that was given
	// back. RabbitMQ delivers it again at once, but perhaps to another consumer.
	returnTime = 2 * time.Second
	// countHeader says how often a quorum queue has delivered the message before. Since RabbitMQ
	// 4.3 it counts only deliveries that have failed; acquiredHeader then counts all of them
	// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling).
	countHeader    = "x-delivery-count"
	acquiredHeader = "x-acquired-count"
)

// handleDelivery handles one delivery to its end. l is the delivery's lane, or nil.
func (c *consumption) handleDelivery(l *lane, d *delivery) {
	begun, failed := time.Now(), false
	for count := c.failedBefore(d) + 1; ; count++ {
		if !d.s.alive() {
			return // the message is redelivered
		}
		if c.isStopping() {
			c.giveBack(d, failed)
			return
		}
		if d.Redelivered && c.wasHandled(d) {
			c.acknowledge(d)
			return
		}
		if c.owesFailure(d) {
			c.giveBack(d, true)
			c.awaitReturn(l, d)
			return
		}
		called, err := c.callHandler(d, begun)
		if !called { // the consumer is stopping, or the session has ended
			c.giveBack(d, failed)
			return
		}
		if err == nil {
			c.acknowledge(d)
			return
		}
		failed = true
		last := c.deadLetters != nil && count >= c.cfg.MaxDeliveries
		c.logFailure(d, err, count, last)
		if last && c.bury(d, err, count) {
			return
		}
		c.rememberTries(d, count)
		delay := c.cfg.retryDelay(count, c.retriesSoon(d, err))
		back := c.deadLetters == nil || time.Since(begun)+delay > c.cfg.maxHold()
		if !d.s.pause(delay, c.stopping) && c.isStopping() {
			c.giveBack(d, failed)
			return
		}
		if back {
			c.giveBack(d, failed)
			c.awaitReturn(l, d)
			return
		}
	}
}

func (c *consumption) isStopping() bool {
	select {
	case <-c.stopping:
		return true
	default:
		return false
	}
}

// failedBefore returns how often the message has failed before this delivery, as far as is
// known.
func (c *consumption) failedBefore(d *delivery) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(deliveredBefore(&d.Delivery), c.tries.get(d.message.ID))
}

// deliveredBefore returns the quorum queue's count of earlier deliveries, or 0.
func deliveredBefore(d *amqp.Delivery) int {
	n, _ := strconv.Atoi(fmt.Sprint(d.Headers[countHeader])) // it may be any integer type of AMQP
	return max(n, 0)
}

// retriesSoon reports whether the next try comes after RetryInitial; see
// ConsumerConfig.RetryInitial.
func (c *consumption) retriesSoon(d *delivery, err error) bool {
	permanent := d.err != nil || outbox.ClassOf(err) == outbox.ClassPermanent
	return permanent && (c.deadLetters != nil || deliveredBefore(&d.Delivery) > 0)
}

func (c *consumption) rememberTries(d *delivery, count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tries.set(d.message.ID, count)
}

// wasHandled reports whether the message was handled already. This happens if the session ended
// before its handler returned.
func (c *consumption) wasHandled(d *delivery) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.handled.get(d.message.ID) > 0
	c.handled.forget(d.message.ID)
	return known
}

// callHandler runs the handler, and first waits until everything that the handler needs is
// available.
//
// If a message has waited for as long as it may be held, the session ends. All messages go back
// to the queue, and none is received until the handler works. So an outage costs a message at
// most one delivery, however long it lasts.
func (c *consumption) callHandler(d *delivery, begun time.Time) (called bool, err error) {
	if d.err != nil {
		return true, outbox.Permanent(d.err)
	}
	waited := time.AfterFunc(c.cfg.maxHold()-time.Since(begun), d.s.retire)
	defer waited.Stop()
	return c.gate.Call(d.s.ended, func() error {
		waited.Stop()
		defer func() { waited.Reset(c.cfg.maxHold() - time.Since(begun)) }()
		late := time.AfterFunc(c.cfg.maxHold(), func() {
			c.log.WarnContext(c.work, "a handler runs for so long that the server may redeliver its message",
				"message_id", d.message.ID, "type", d.message.Type, "ack_timeout", c.cfg.AckTimeout,
				"fix", "make the handler faster, or raise RabbitMQ's consumer_timeout")
		})
		defer late.Stop()
		return c.handle(c.work, d.message)
	})
}

func (c *consumption) logFailure(d *delivery, err error, count int, last bool) {
	msg := "handler failed; the message is redelivered"
	switch {
	case d.err != nil:
		msg = "message cannot be decoded"
	case last:
		msg = "handler failed; the message goes to the dead letters"
	}
	c.log.Failure(msg, d.message, err, "deliveries", count, "dead_letter", last)
}

// acknowledge tells RabbitMQ that the message is done.
func (c *consumption) acknowledge(d *delivery) {
	end := contract.BeginAck(c.work, 1)
	var err error = amqp.ErrClosed
	if d.s.alive() {
		err = d.Ack(false)
	}
	end(err)
	c.mu.Lock()
	c.tries.forget(d.message.ID)
	if err != nil {
		c.handled.set(d.message.ID, 1)
	}
	c.mu.Unlock()
	if err == nil {
		d.s.acknowledged.Store(true)
		return
	}
	if c.isStopping() {
		c.unacknowledged.Add(1)
	}
	c.log.WarnContext(c.work, "a handled message cannot be acknowledged any more; it is redelivered",
		"message_id", d.message.ID, "error", err,
		"fix", "if this repeats, look for slow handlers or lost connections")
}

// giveBack returns the message to its place in the queue. If this fails, the session has ended,
// which does the same.
//
// A quorum queue with a delivery limit must learn whether the message has failed. Since RabbitMQ
// 4.3, basic.reject counts as a failed delivery, and basic.nack does not
// (https://www.rabbitmq.com/docs/4.3/nack). Before, both count.
func (c *consumption) giveBack(d *delivery, failed bool) {
	if !failed {
		_ = d.Nack(false, true)
		return
	}
	if d.s.alive() && d.Reject(true) == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owed.set(d.message.ID, deliveredBefore(&d.Delivery)+1)
}

// owesFailure reports whether the message failed after its session had ended, and the queue did
// not count that. This happens if a handler runs for longer than consumer_timeout. Since RabbitMQ
// 4.3, such a delivery counts only in acquiredHeader
// (https://github.com/rabbitmq/rabbitmq-server/discussions/18226). So the queue must be told now.
func (c *consumption) owesFailure(d *delivery) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	owed := c.owed.get(d.message.ID)
	c.owed.forget(d.message.ID)
	return d.Headers[acquiredHeader] != nil && deliveredBefore(&d.Delivery) < owed
}

// awaitReturn waits until a message that was given back is here again. Meanwhile the messages
// behind it wait, so they do not overtake it.
func (c *consumption) awaitReturn(l *lane, d *delivery) {
	if l == nil || d.message.ID == uuid.Nil || !c.hasFollowers(l, d) {
		return
	}
	timer := time.NewTimer(returnTime)
	defer timer.Stop()
	for !c.moveToFront(l, d.message.ID) {
		select {
		case <-l.added:
		case <-timer.C:
			return // a dead letter, or at another consumer
		case <-d.s.ended:
			return
		case <-c.stopping:
			return
		}
	}
}

// bury publishes a copy of the message, with the error, to the dead letters. It then
// acknowledges the message. It returns false if the copy could not be published.
func (c *consumption) bury(d *delivery, why error, count int) bool {
	ctx, cancel := context.WithTimeout(c.work, requestTimeout)
	defer cancel()
	j := &job{items: []*item{c.deadLetter(d, why, count)}, results: make([]outbox.Result, 1), states: make([]state, 1)}
	if err := c.deadLetters.send(ctx, j)[0].Err; err != nil {
		c.log.Trouble("cannot publish a dead letter; the message comes again", err, "message_id", d.message.ID)
		return false
	}
	c.acknowledge(d)
	return true
}

// notCopied are headers that a copy of a message must not have. RabbitMQ would route it to CC and
// BCC again.
var notCopied = []string{"CC", "BCC", countHeader, acquiredHeader}

// deadLetter returns the message as it came, with headers that say why it failed.
func (c *consumption) deadLetter(d *delivery, why error, count int) *item {
	headers := maps.Clone(d.Headers)
	if headers == nil {
		headers = amqp.Table{}
	}
	for _, name := range notCopied {
		delete(headers, name)
	}
	headers[errorHeader] = consume.ErrorText(why)
	headers[sourceHeader] = c.cfg.Queue
	headers[deliveriesHeader] = int32(min(count, math.MaxInt32))
	key := c.cfg.DeadLetterKey
	if key == "" {
		key = d.RoutingKey
	}
	return &item{
		exchange: c.cfg.DeadLetterExchange, key: key, mandatory: true, fixed: true, fixedExchange: true,
		msg: republished(&d.Delivery, headers),
	}
}

// republished returns a copy of the message with other headers. It removes the expiration. It
// also removes the user id, which belongs to another user.
func republished(d *amqp.Delivery, headers amqp.Table) amqp.Publishing {
	return amqp.Publishing{
		Headers: headers, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding, DeliveryMode: amqp.Persistent,
		Priority: d.Priority, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, MessageId: d.MessageId,
		Timestamp: d.Timestamp, Type: d.Type, AppId: d.AppId, Body: d.Body,
	}
}
