package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// entry is a record that has arrived.
type entry struct {
	p          *partition
	record     *kgo.Record
	idHeader   string // ConsumerConfig.IDHeader
	deliveries int    // how often it was handled
	done       bool
}

var _ consume.Delivery = (*entry)(nil)

// lane identifies records that wait for each other: those with the same key, as long as we have
// their partition.
type lane struct {
	p   *partition
	key string
}

// start hands a record to its lane, behind earlier records of its key.
func (s *session) start(e *entry) {
	e.idHeader = s.cfg.IDHeader
	var key any
	if e.record.Key != nil {
		key = lane{e.p, string(e.record.Key)}
	}
	s.lanes.Add(key, e, 0)
}

func (e *entry) Message() (outbox.Message, error) { return decode(e.record, e.idHeader) }

func (e *entry) Attrs() []any {
	return []any{"topic", e.record.Topic, "partition", e.record.Partition, "offset", e.record.Offset}
}

// Begin returns false if the record's partition is being given up.
func (e *entry) Begin(count int) (ours bool, err error) {
	e.p.s.mu.Lock()
	defer e.p.s.mu.Unlock()
	if e.p.revoking {
		return false, nil
	}
	e.p.runningHandlers++
	e.deliveries = count
	return true, nil
}

// End marks a finished record as done and wakes the committer.
func (e *entry) End(how consume.Outcome) {
	s := e.p.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.p.runningHandlers--; e.p.revoking {
		s.finished.Broadcast()
	}
	if how == consume.Done && !e.p.revoked {
		e.p.finish(e)
		s.resume(e.p)
		s.wakeCommitter()
	}
}

// A dead letter has the headers of the original record and these.
const (
	// headerError holds the error that made the message a dead letter.
	headerError = "postrider-error"
	// headerSourceTopic, headerSourcePartition and headerSourceOffset say where the original
	// record is.
	headerSourceTopic     = "postrider-source-topic"
	headerSourcePartition = "postrider-source-partition"
	headerSourceOffset    = "postrider-source-offset"
	// headerDeliveries is how many times the message was handled.
	headerDeliveries = "postrider-deliveries"
)

// deadLetterTimeout is how long a dead letter may take to be published.
const deadLetterTimeout = 10 * time.Second

// Bury publishes the record to the dead-letter topic. The whole record must fit there: a part of
// it, or its offset, would lose the message when Kafka deletes the original.
func (e *entry) Bury(why error) error {
	s := e.p.s
	topic := s.cfg.deadLetters(e.record.Topic)
	record := copyRecord(e.record, topic, headersOf(e, why)...)
	s.burying.RLock()
	err := s.produce(record)
	s.burying.RUnlock()
	if err != nil && isSuspect(err) { // another record of the same batch may be the reason
		s.burying.Lock()
		err = s.produce(record)
		s.burying.Unlock()
	}
	if err == nil {
		return nil
	}
	if meaningOf(err) == answer.Missing {
		s.client.PurgeTopicsFromProducing(topic) // otherwise the client would not look for the topic again soon
	}
	refused := errors.Is(err, kerr.InvalidTimestamp) // by the clock of this machine, which has no other messages
	err = fmt.Errorf("kafkabroker: dead-letter topic %q: %w", topic, explain(err, record))
	if refused {
		return outbox.Refused(err)
	}
	return classify(err, false)
}

// produce publishes the record and waits for the answer, for at most deadLetterTimeout.
func (s *session) produce(record *kgo.Record) error {
	ctx, cancel := context.WithTimeout(s.work, deadLetterTimeout)
	defer cancel()
	sent := *record
	result := make(chan error, 1)
	s.client.Produce(ctx, &sent, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// headersOf returns the headers that a dead letter has in addition to its own.
func headersOf(e *entry, why error) []kgo.RecordHeader {
	text := func(name, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: name, Value: []byte(value)} }
	return []kgo.RecordHeader{
		text(headerError, consume.ErrorText(why)),
		text(headerSourceTopic, e.record.Topic),
		text(headerSourcePartition, decimal(int64(e.record.Partition))),
		text(headerSourceOffset, decimal(e.record.Offset)),
		text(headerDeliveries, decimal(int64(e.deliveries))),
	}
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }
