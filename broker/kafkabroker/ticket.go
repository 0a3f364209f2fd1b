package kafkabroker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ticket is the context of one record. Through it, the partitioner and the hooks find its attempt.
type ticket struct {
	context.Context
	attempt   *attempt
	index     int // in the attempt
	partition *chosenPartition
	dropped   bool // by the partitioner
}

type ticketKey struct{}

func (t *ticket) Value(key any) any {
	if key == (ticketKey{}) {
		return t
	}
	return t.Context.Value(key)
}

// ticketOf returns nil for a record that no Publisher has produced.
func ticketOf(r *kgo.Record) *ticket {
	t, _ := r.Context.Value(ticketKey{}).(*ticket)
	return t
}

// ticketHooks tell an attempt about each of its records. ProduceSync itself answers only for all of
// them together, so one silent partition would hide the acknowledgements of the others.
type ticketHooks struct{}

// OnProduceRecordPartitioned implements kgo.HookProduceRecordPartitioned. The record is in a batch.
func (ticketHooks) OnProduceRecordPartitioned(r *kgo.Record, _ int32) {
	if t := ticketOf(r); t != nil && t.attempt.run != nil {
		t.attempt.run.buffered++
	}
}

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (ticketHooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if t := ticketOf(r); t != nil {
		t.answer(r, err)
	}
}

func (t *ticket) answer(r *kgo.Record, err error) {
	if t.dropped || err != nil && t.attempt.run != nil && ticketOf(r) == nil {
		err = context.Canceled
	}
	t.attempt.mu.Lock()
	defer t.attempt.mu.Unlock()
	t.attempt.answers[t.index] = clientAnswer{arrived: true, err: err, partition: r.Partition, offset: r.Offset}
}
