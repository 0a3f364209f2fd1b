package kafkabroker

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/transport/answer"
)

// attempt collects the answers to records that were handed to the client.
type attempt struct {
	run     *run // nil: the records are no run
	mu      sync.Mutex
	answers []clientAnswer
	done    chan struct{} // closed when every record has its answer
}

// clientAnswer is the client's answer for one record.
type clientAnswer struct {
	arrived   bool // the client has answered
	err       error
	partition int32
	offset    int64
}

// attempt sends the items and notes their results. It returns the items that need another
// attempt. The batch of a suspect was refused because of its content, and the suspect holds
// that error. The client gave up the items in again only because of other records.
func (c *call) attempt(ctx context.Context, permit *sendPermit, items []item) (suspects, again []item) {
	started := time.Now()
	work, giveUp := context.WithCancel(ctx)
	defer giveUp() // the client drops the records that it has not sent, if it can
	a := &attempt{run: c.run, answers: make([]clientAnswer, len(items)), done: make(chan struct{})}
	tickets, records := make([]ticket, len(items)), make([]*kgo.Record, len(items))
	for i, it := range items {
		tickets[i] = ticket{Context: work, attempt: a, index: i, partition: it.partition}
		it.record.Context, records[i] = &tickets[i], it.record
		if a.run != nil {
			it.record.Offset = inRun
		}
	}
	permit.retain()
	go func() {
		defer close(a.done)
		defer permit.release()
		for _, result := range c.client.ProduceSync(work, records...) {
			if ticketOf(result.Record) == nil { // a hook of the caller has replaced the context
				tickets[slices.Index(records, result.Record)].answer(result.Record, result.Err)
			}
		}
	}()
	down := a.wait(ctx, c.health, started)

	a.mu.Lock()
	defer a.mu.Unlock()
	for i, it := range items {
		got := a.answers[i]
		topic := it.record.Topic
		unanswered := !got.arrived || got.err != nil && isCollateral(got.err)
		switch {
		case got.arrived && got.err == nil:
			c.results[it.index].BrokerID = brokerID(got.partition, got.offset)
			if at := (topicPartition{topic, got.partition}); c.stored != nil {
				c.stored[at] = max(c.stored[at], got.offset)
			}
		case it.partition != nil && it.partition.missing.Load():
			c.client.ForceMetadataRefresh() // the partition may be new
			c.fail(it, answer.Rejected.Classify(fmt.Errorf("%s has no partition %d", errorPrefix(topic), it.partition.number), false))
		case unanswered && down != nil:
			c.fail(it, classify(fmt.Errorf("%s: %w", errorPrefix(topic), down), false))
		case unanswered && ctx.Err() != nil:
			c.fail(it, classifyContextEnd(ctx, errorPrefix(topic)+": no answer", c.health.trouble(started)))
		case unanswered:
			again = append(again, it.withNewRecord(nil))
		case isSuspect(got.err):
			suspects = append(suspects, it.withNewRecord(got.err))
		default:
			c.fail(it, classify(fmt.Errorf("%s: %w", errorPrefix(topic), got.err), c.template.Derived()))
			if meaningOf(got.err) == answer.Missing {
				c.missing[topic] = append(c.missing[topic], it.index)
			}
		}
	}
	return suspects, again
}

// withNewRecord returns the item with a copy of its record, since the client must not get a
// record twice.
func (it item) withNewRecord(why error) item {
	record := *it.record
	it.record, it.err = &record, why
	return it
}

func brokerID(partition int32, offset int64) string {
	text := strconv.AppendInt(make([]byte, 0, 24), int64(partition), 10)
	return string(strconv.AppendInt(append(text, '/'), offset, 10))
}

func isSuspect(err error) bool {
	v := meaningOf(err)
	return v == answer.Invalid || v == answer.Rejected
}

// wait waits until every record has an answer or ctx ends, and returns nil. If no broker can be
// reached, it returns the reason earlier.
func (a *attempt) wait(ctx context.Context, h *health, started time.Time) (down error) {
	look := time.NewTicker(unreachableTimeout / 8)
	defer look.Stop()
	for {
		select {
		case <-a.done:
			return nil
		case <-ctx.Done():
			return nil
		case <-look.C:
			if err := h.down(started); err != nil {
				return err
			}
		}
	}
}
