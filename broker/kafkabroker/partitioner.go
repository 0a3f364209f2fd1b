package kafkabroker

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// chosenPartition is the partition that a message names.
type chosenPartition struct {
	number  int
	missing atomic.Bool // the topic has no such partition
}

// partitioner is the client's default partitioner, except for records with a chosenPartition. It
// also drops records: those that their run does not admit, and those of a call that has ended.
type partitioner struct{}

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	usual := kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic)
	return &topicPartitioner{TopicBackupPartitioner: usual.(kgo.TopicBackupPartitioner), batches: map[int]uint64{}}
}

// topicPartitioner needs no lock. The client holds one until the record is in its batch.
type topicPartitioner struct {
	kgo.TopicBackupPartitioner
	chosen  int            // for the last record
	again   bool           // the client asks about that record again
	keyless bool           // chosen counts only the partitions that have a leader
	batches map[int]uint64 // by partition: how many were begun
	others  uint64         // batches that keyless records have begun, in whichever partition
}

// batch identifies the newest record batch of a partition. The client adds records only to that one.
type batch struct {
	partition int
	number    uint64
}

func (p *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	if p.TopicBackupPartitioner.RequiresConsistency(r) {
		return true
	}
	t := ticketOf(r)
	return t != nil && t.partition != nil
}

// OnNewBatch implements kgo.TopicPartitionerOnNewBatch. The client calls it if the last record would
// begin a batch, and then asks for its partition again.
func (p *topicPartitioner) OnNewBatch() {
	p.again = true
	if p.keyless {
		p.others++
	} else {
		p.batches[p.chosen]++
	}
}

func (p *topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	t := ticketOf(r)
	switch {
	case p.again:
		p.again = false
	case t != nil && t.partition != nil:
		p.chosen = t.partition.number
		t.partition.missing.Store(p.chosen < 0 || p.chosen >= n)
	default:
		p.chosen = p.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
	}
	p.keyless = !p.RequiresConsistency(r)
	if t == nil && r.Offset == inRun {
		return -1
	}
	if t != nil && (t.Err() != nil || !p.admits(t)) {
		t.dropped = true
		return -1 // the client fails the record
	}
	return p.chosen
}

func (p *topicPartitioner) admits(t *ticket) bool {
	r := t.attempt.run
	return r == nil || !p.keyless && r.admits(t.index, batch{p.chosen, p.batches[p.chosen] + p.others})
}
