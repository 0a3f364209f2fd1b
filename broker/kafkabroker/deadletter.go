package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/internal/consume"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// A dead letter has the headers of the original record and these.
const (
	// HeaderError holds the error that made the message a dead letter.
	HeaderError = "postrider-error"
	// HeaderSourceTopic, HeaderSourcePartition and HeaderSourceOffset say where the original
	// record is.
	HeaderSourceTopic     = "postrider-source-topic"
	HeaderSourcePartition = "postrider-source-partition"
	HeaderSourceOffset    = "postrider-source-offset"
	// HeaderDeliveries is how many times the message was handled.
	HeaderDeliveries = "postrider-deliveries"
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
		text(HeaderError, consume.ErrorText(why)),
		text(HeaderSourceTopic, e.record.Topic),
		text(HeaderSourcePartition, decimal(int64(e.record.Partition))),
		text(HeaderSourceOffset, decimal(e.record.Offset)),
		text(HeaderDeliveries, decimal(int64(e.deliveries))),
	}
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }
