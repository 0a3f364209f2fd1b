package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/consume"
)

// session is one member of the group. A call of Consume has one session, unless a topic is deleted:
// then the next session replaces it. A record takes this way:
//
//	poll → partition → lane of its key → handle → done → committer
//	                     └ error → again after a while, or dead letter
//
// The group assigns and revokes partitions in callbacks of the client. These run
// only between two polls.
type session struct {
	cfg     ConsumerConfig
	client  *kgo.Client
	restart func() // ends this session, and has Consume begin the next one
	// work is the context of everything that goes on after a stop.
	work  context.Context
	log   consume.Log
	lanes *consume.Lanes

	mu         sync.Mutex
	partitions map[topicPartition]*partition
	finished   *sync.Cond // signals that a handler of a revoked partition has finished
	leaving    bool       // everything is done, and committed if possible
	// abandoned counts the handled messages whose partitions went without a commit, since the
	// member last joined the group.
	abandoned int
	// wakeCommits wakes the committer.
	wakeCommits chan struct{}
	// committing is held from reading the partitions until Kafka has answered. So an older
	// commit never overwrites a newer one.
	committing sync.Mutex
	noProgress bool // Kafka accepts no metadata; guarded by committing
	// burying is write-locked while a dead letter is sent in a batch of its own.
	burying sync.RWMutex
}

type topicPartition struct {
	topic  string
	number int32
}

func newSession(ctx context.Context, cfg ConsumerConfig, handle inbox.Handler) (*session, error) {
	s := &session{
		cfg: cfg, work: context.WithoutCancel(ctx), log: consume.NewLog(ctx, cfg.Logger, "group", cfg.Group),
		partitions: map[topicPartition]*partition{}, wakeCommits: make(chan struct{}, 1),
	}
	s.finished = sync.NewCond(&s.mu)
	s.lanes = consume.NewLanes(ctx, consume.Config{
		Handle: handle, Handlers: cfg.Handlers, MaxDeliveries: cfg.MaxDeliveries,
		Retry: consume.Retry{Initial: cfg.RetryInitial, Max: cfg.RetryMax}, Log: s.log,
	})
	client, err := kgo.NewClient(s.options()...)
	s.client = client
	return s, err
}

// options returns the configured options, followed by those of the session, which override
// them.
func (s *session) options() []kgo.Opt {
	trouble := &consume.TroubleLog{Log: s.log, Fails: "cannot reach a broker; trying again", Works: "Kafka can be reached again"}
	return append(s.cfg.Client[:len(s.cfg.Client):len(s.cfg.Client)],
		kgo.MaxVersions(versions()),
		kgo.ConsumerGroup(s.cfg.Group),
		kgo.ConsumeTopics(s.cfg.Topics...),
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.MetadataMinAge(metadataMinAge),
		kgo.MetadataMaxAge(metadataMaxAge),
		kgo.RebalanceTimeout(s.cfg.RebalanceTimeout),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(s.assigned),
		kgo.OnOffsetsFetched(s.fetched),
		kgo.OnPartitionsRevoked(s.revoked),
		kgo.OnPartitionsLost(s.lost),
		kgo.RequiredAcks(kgo.AllISRAcks()), // for dead letters, as are the next four
		kgo.AllowIdempotentProduceCancellation(),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchMaxBytes(deadLetterBytes),
		kgo.UnknownTopicRetries(unknownTopicRetries),
		kgo.WithHooks(&health{log: trouble}),
	)
}

// versions limits the protocol versions of the client. Up to version 9, commits and their
// answers contain the names of topics. Later versions contain ids that only the client knows.
func versions() *kversion.Versions {
	v := kversion.Stable()
	v.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	v.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	return v
}

func (s *session) run(ctx context.Context) error {
	watching, stopWatching := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { s.watchTopics(watching) })
	committing, stopCommitting := context.WithCancel(s.work)
	var committer sync.WaitGroup
	committer.Go(func() { s.committer(committing) })

	s.poll(ctx)
	s.lanes.Wait()
	stopWatching()
	stopCommitting()
	watcher.Wait()
	committer.Wait()
	s.lastCommit()
	left := s.uncommitted()
	s.leave()
	if left > 0 {
		return fmt.Errorf("kafkabroker: stopped with %d handled messages that group %q did not commit: they will be redelivered", left, s.cfg.Group)
	}
	return nil
}

// leave leaves the group, so that other members get its partitions at once. If the group does
// not answer, it notices later that this member is gone.
func (s *session) leave() {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(s.work, requestTimeout)
	defer cancel()
	s.client.AllowRebalance()
	if err := s.client.LeaveGroupContext(ctx); err != nil {
		s.log.Trouble("cannot leave the group; others get its partitions when its session has timed out", classify(err, false))
	}
	s.client.Close()
}

// poll receives records until ctx ends.
func (s *session) poll(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := s.client.PollRecords(ctx, windowRecords/2)
		if ctx.Err() == nil {
			fetches.EachError(func(topic string, number int32, err error) {
				if errors.Is(err, kerr.UnknownTopicID) {
					s.forgetTopic(topic)
				} else if !errors.Is(err, context.Canceled) {
					s.log.Trouble("cannot read from Kafka; trying again", classify(err, false), "topic", topic, "partition", number)
				}
			})
			s.startFetched(fetches)
		}
		s.client.AllowRebalance()
	}
}

// forgetTopic ends the session because a topic was deleted. The client would not read a new topic
// of the same name. The offsets of the old topic mean nothing there, so they are not committed.
func (s *session) forgetTopic(topic string) {
	taken := map[string][]int32{}
	s.mu.Lock()
	for tp := range s.partitions {
		if tp.topic == topic {
			taken[topic] = append(taken[topic], tp.number)
		}
	}
	s.mu.Unlock()
	if len(taken) == 0 {
		return // another partition has told the same
	}
	s.log.WarnContext(s.work, "a topic was deleted; joining the group again", "topic", topic,
		"fix", "create the topic again, or remove it from the consumer")
	given, _ := s.markRevoking(taken)
	s.mu.Lock()
	s.drop(given)
	s.mu.Unlock()
	s.restart()
}

func (s *session) startFetched(fetches kgo.Fetches) {
	s.mu.Lock()
	defer s.mu.Unlock()
	full := map[string][]int32{}
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		p := s.partitions[topicPartition{f.Topic, f.Partition}]
		if p == nil || p.revoking {
			return // it was revoked during the poll
		}
		for _, r := range f.Records {
			if e := p.add(r); e != nil {
				s.start(e)
			}
		}
		if len(p.doneBefore) > 0 {
			s.wakeCommitter() // skipped records are done too
		}
		if p.full() && !p.paused {
			p.paused = true
			full[p.topic] = append(full[p.topic], p.number)
		}
	})
	if len(full) > 0 {
		s.client.PauseFetchPartitions(full)
	}
}

// resume makes the client read the partition again once there is room. The caller holds the
// session's lock.
func (s *session) resume(p *partition) {
	if p.paused && (p.hasRoom() || p.revoked) {
		p.paused = false
		s.client.ResumeFetchPartitions(map[string][]int32{p.topic: {p.number}})
	}
}

// watchTopics logs which topics do not exist. The client itself waits for them silently.
func (s *session) watchTopics(ctx context.Context) {
	trouble := consume.TroubleLog{Log: s.log, Fails: "some topics do not exist; waiting for them", Works: "all topics exist"}
	for wait := new(backoff.Backoff); ; {
		missing, err := missingTopics(ctx, s.client, s.cfg.Topics)
		if err == nil && len(missing) == 0 {
			trouble.Worked()
			return
		}
		if err == nil { // the hook reports trouble with brokers
			trouble.Failed(classify(kerr.UnknownTopicOrPartition, false), "topics", missing)
		}
		if !wait.Sleep(ctx) {
			return
		}
	}
}

// assigned is called each time this member has joined the group, also without new partitions.
func (s *session) assigned(_ context.Context, _ *kgo.Client, given map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abandoned = 0 // their new owner has them by now
	for topic, numbers := range given {
		for _, number := range numbers {
			s.partitions[topicPartition{topic, number}] = newPartition(s, topic, number)
		}
	}
}

// fetched is called with the offsets that the group has committed.
func (s *session) fetched(_ context.Context, _ *kgo.Client, answer *kmsg.OffsetFetchResponse) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	note := func(topic string, number int32, offset int64, metadata *string) {
		if p := s.partitions[topicPartition{topic, number}]; p != nil && offset >= 0 {
			p.committed.offset = offset
			if metadata != nil {
				p.committed.progress = *metadata
				p.doneBefore = decodeProgress(offset, *metadata)
			}
		}
	}
	for _, t := range answer.Topics { // the answer of old brokers
		for _, p := range t.Partitions {
			note(t.Topic, p.Partition, p.Offset, p.Metadata)
		}
	}
	for _, g := range answer.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				note(t.Topic, p.Partition, p.Offset, p.Metadata)
			}
		}
	}
	return nil
}

// revoked is called when this member must give up partitions, or is about to leave. Running
// handlers may finish, for at most three quarters of RebalanceTimeout, and their messages are
// committed. No new handler starts.
func (s *session) revoked(_ context.Context, _ *kgo.Client, taken map[string][]int32) {
	given, leaving := s.markRevoking(taken)
	if len(given) == 0 || leaving {
		return
	}
	handlerTimeout := s.cfg.RebalanceTimeout * 3 / 4
	stop := time.AfterFunc(handlerTimeout, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.finished.Broadcast()
	})
	defer stop.Stop()
	running := s.awaitHandlers(given, time.Now().Add(handlerTimeout))
	if running > 0 {
		s.log.WarnContext(s.work, "partitions move to another consumer while handlers are still running; their messages are redelivered",
			"messages", running,
			"fix", "if this repeats, look for slow handlers or a frozen process")
	}
	ctx, cancel := context.WithTimeout(s.work, requestTimeout)
	defer cancel()
	for wait := new(backoff.Backoff); ; {
		left, err := s.commit(ctx, given)
		if left == 0 {
			break
		}
		if !wait.Sleep(ctx) {
			s.log.Trouble("cannot commit handled messages of partitions that move to another consumer; they are redelivered", err, "messages", left)
			break
		}
	}
	s.abandon(given)
}

// lost is called when the partitions belong to another member already.
func (s *session) lost(_ context.Context, _ *kgo.Client, taken map[string][]int32) {
	given, _ := s.markRevoking(taken)
	s.abandon(given)
	if len(given) > 0 {
		s.log.WarnContext(s.work, "the group has given partitions to another consumer; messages that are being handled may be handled twice",
			"partitions", len(given),
			"fix", "if this repeats, look for network problems or a frozen process")
	}
}

func (s *session) markRevoking(taken map[string][]int32) (given []*partition, leaving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for topic, numbers := range taken {
		for _, number := range numbers {
			if p := s.partitions[topicPartition{topic, number}]; p != nil {
				p.revoking = true
				given = append(given, p)
			}
		}
	}
	return given, s.leaving
}

// awaitHandlers waits until no handler of the partitions runs, or until the given time. It
// returns the number of handlers that still run.
func (s *session) awaitHandlers(given []*partition, until time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		running := 0
		for _, p := range given {
			running += p.runningHandlers
		}
		if running == 0 || !time.Now().Before(until) {
			return running
		}
		s.finished.Wait()
	}
}

// abandon drops partitions, and counts their handled messages that were not committed.
func (s *session) abandon(given []*partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range given {
		s.abandoned += p.handled
	}
	s.drop(given)
}

// drop forgets partitions. The caller holds the session's lock.
func (s *session) drop(given []*partition) {
	for _, p := range given {
		p.revoked = true
		s.resume(p) // otherwise the partition would be paused when it comes back
		delete(s.partitions, topicPartition{p.topic, p.number})
	}
}
