package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/consume"
)

// committer commits handled messages until ctx ends.
func (s *session) committer(ctx context.Context) {
	trouble := consume.TroubleLog{Log: s.log, Fails: "cannot commit handled messages; trying again", Works: "handled messages are committed again"}
	for wait := new(backoff.Backoff); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.wakeCommits:
		}
		timer := time.NewTimer(s.cfg.CommitDelay) // more messages may be ready by then
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-timer.C:
		}
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		left, err := s.commit(limited, s.allPartitions())
		cancel()
		if left == 0 {
			trouble.Worked()
			wait.Reset()
			continue
		}
		if ctx.Err() == nil && !isRebalance(err) {
			trouble.Failed(err, "messages", left)
		}
		if !wait.Sleep(ctx) {
			return
		}
		s.wakeCommitter()
	}
}

// isRebalance reports whether the error only means that the group is rebalancing.
func isRebalance(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.UnknownMemberID)
}

func (s *session) wakeCommitter() {
	select {
	case s.wakeCommits <- struct{}{}:
	default: // it is awake already
	}
}

// lastCommit tries to commit for at most StopTimeout.
func (s *session) lastCommit() {
	ctx, cancel := context.WithTimeout(s.work, s.cfg.StopTimeout)
	defer cancel()
	for wait := new(backoff.Backoff); ; {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		left, err := s.commit(limited, s.allPartitions())
		cancel()
		if left == 0 {
			return
		}
		if !wait.Sleep(ctx) {
			s.log.Trouble("cannot commit the messages that were handled before the stop; they are redelivered", err, "messages", left)
			return
		}
	}
}

// uncommitted returns the number of handled messages that will come again. It includes those of
// partitions that were given up, because the client does that as soon as a heartbeat fails.
func (s *session) uncommitted() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.abandoned
	for _, p := range s.partitions {
		n += p.handled
	}
	return n
}

func (s *session) allPartitions() []*partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]*partition, 0, len(s.partitions))
	for _, p := range s.partitions {
		all = append(all, p)
	}
	return all
}

// commit commits what was handled in the partitions since their last commit. It returns the
// number of handled messages that are still not committed, and the reason.
//
// The package makes this request itself. The client's own commit has no metadata. It may also
// wait for a rebalance that in turn waits for this commit.
func (s *session) commit(ctx context.Context, of []*partition) (left int, err error) {
	s.committing.Lock()
	defer s.committing.Unlock()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = s.cfg.Group
	req.MemberID, req.Generation = s.client.GroupMetadata()
	if id, _ := s.client.OptValue(kgo.InstanceID).(string); id != "" {
		req.InstanceID = &id
	}
	sent := map[topicPartition]pending{}
	topics := map[string]*kmsg.OffsetCommitRequestTopic{}
	s.mu.Lock()
	for _, p := range of {
		c, dirty := p.dueCommit()
		if !dirty {
			continue
		}
		left += p.handled
		sent[topicPartition{p.topic, p.number}] = pending{c, p.handled}
		t := topics[p.topic]
		if t == nil {
			t = &kmsg.OffsetCommitRequestTopic{Topic: p.topic}
			topics[p.topic] = t
		}
		part := kmsg.NewOffsetCommitRequestTopicPartition()
		part.Partition, part.Offset, part.LeaderEpoch = p.number, c.offset, p.epoch
		if c.progress != "" && !s.noProgress {
			part.Metadata = &c.progress
		}
		t.Partitions = append(t.Partitions, part)
	}
	s.mu.Unlock()
	if len(sent) == 0 {
		return 0, nil
	}
	for _, t := range topics {
		req.Topics = append(req.Topics, *t)
	}
	end := contract.BeginAck(s.work, left)
	defer func() { end(err) }()
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return left, classify(fmt.Errorf("kafkabroker: commit: %w", err), false)
	}
	return s.committed(of, sent, resp)
}

// pending is a commit that was sent, and the number of messages that it covers.
type pending struct {
	commit
	handled int
}

// committed notes Kafka's answer to a commit.
func (s *session) committed(of []*partition, sent map[topicPartition]pending, resp *kmsg.OffsetCommitResponse) (left int, err error) {
	failed := map[topicPartition]error{}
	for tp := range sent {
		failed[tp] = errors.New("the response does not include the partition")
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := topicPartition{t.Topic, p.Partition}
			switch err := kerr.ErrorForCode(p.ErrorCode); err {
			case nil:
				delete(failed, tp)
			case kerr.OffsetMetadataTooLarge:
				s.noProgress = true // the broker's limit is lower than the default
				failed[tp] = err
			default:
				failed[tp] = err
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range of {
		tp := topicPartition{p.topic, p.number}
		c, ours := sent[tp]
		if !ours {
			continue
		}
		if why := failed[tp]; why != nil {
			left += c.handled
			err = classify(fmt.Errorf("kafkabroker: commit of topic %q, partition %d: %w", p.topic, p.number, why), false)
			continue
		}
		p.committed = c.commit
		p.handled -= c.handled
	}
	return left, err
}

// Keys do not wait for each other. So messages behind the committed offset may be done already.
// The commit's metadata holds their offsets, and the next owner of the partition skips them:
//
//	postrider1:0.3,7.1
//
// This means that three messages are done from the committed offset + 0 on, and one message at
// the committed offset + 7. The numbers are in base 36. Metadata with another beginning comes
// from another program and is ignored.
const progressPrefix = "postrider1:"

// maxProgress is the largest size of the metadata in bytes. It is Kafka's default for
// offset.metadata.max.bytes:
// https://kafka.apache.org/documentation/#brokerconfigs_offset.metadata.max.bytes.
const maxProgress = 4096

// span is a range of offsets, including both ends.
type span struct{ first, last int64 }

// encodeProgress encodes the spans that are done. They must be in ascending order and not
// before base. Spans that do not fit are left out, and their messages come again.
func encodeProgress(base int64, done []span) string {
	if len(done) == 0 {
		return ""
	}
	text := []byte(progressPrefix)
	for i, s := range done {
		mark := len(text)
		if i > 0 {
			text = append(text, ',')
		}
		text = strconv.AppendInt(text, s.first-base, 36)
		text = append(text, '.')
		text = strconv.AppendInt(text, s.last-s.first+1, 36)
		if len(text) > maxProgress {
			return string(text[:mark])
		}
	}
	return string(text)
}

// decodeProgress reverses encodeProgress. It returns nil for text that it cannot read.
func decodeProgress(base int64, text string) []span {
	rest, ours := strings.CutPrefix(text, progressPrefix)
	if !ours || base < 0 {
		return nil
	}
	var done []span
	next := base
	for part := range strings.SplitSeq(rest, ",") {
		from, count, ok := strings.Cut(part, ".")
		start, err1 := strconv.ParseInt(from, 36, 64)
		n, err2 := strconv.ParseInt(count, 36, 64)
		if !ok || err1 != nil || err2 != nil || n < 1 || start < 0 || start > math.MaxInt64-base || base+start < next || n > math.MaxInt64-base-start {
			return nil
		}
		s := span{base + start, base + start + n - 1}
		done = append(done, s)
		next = s.last + 1
	}
	return done
}

func containsOffset(done []span, offset int64) bool {
	for _, s := range done {
		if offset >= s.first && offset <= s.last {
			return true
		}
	}
	return false
}
