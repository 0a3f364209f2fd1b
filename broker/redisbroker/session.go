package redisbroker

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/consume"
)

// session is one call of Consume.
type session struct {
	*Consumer
	*consume.Session[string, *entry]
	// name is this consumer's name in the group. No other consumer has it. So an entry that is
	// pending under this name is held here, or its delivery was lost with a connection.
	name string
	// claiming is locked while claims are sent. Each claim depends on the time of the last one.
	claiming sync.Mutex

	// Only Receive uses these fields.
	cursor    string    // where the next XAUTOCLAIM begins
	scannedAt time.Time // when XAUTOCLAIM last had nothing more to take
	// answerLost means that an answer was lost. It may have contained entries that are ours now.
	answerLost bool
}

func newSession(ctx context.Context, c *Consumer, handle inbox.Handler) *session {
	cfg := &c.cfg
	return &session{
		Consumer: c,
		Session: consume.NewSession[string, *entry](ctx, consume.SessionConfig{
			Stream: cfg.Stream, Group: cfg.Group, Logger: cfg.Logger,
			Handle: handle, Handlers: cfg.Handlers, Prefetch: cfg.Prefetch, MaxDeliveries: cfg.MaxDeliveries,
			Retry:        consume.Retry{Initial: cfg.RetryInitial, Max: cfg.RetryMax},
			ClaimTimeout: cfg.ClaimTimeout, StopTimeout: cfg.StopTimeout,
		}),
		name:   consumerName(),
		cursor: firstID,
	}
}

// consumerName returns a new name that shows operators where the consumer runs.
func consumerName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return fmt.Sprintf("%s-%d-%s", host, os.Getpid(), rand.Text()[:8])
}

func (s *session) run(ctx context.Context) error {
	background, stopBackground := context.WithCancel(s.Work)
	var forgetting sync.WaitGroup
	forgetting.Go(func() { s.forgetConsumers(background) })
	err := s.Run(ctx, s)
	stopBackground()
	forgetting.Wait()
	s.leave()
	if err != nil {
		return fmt.Errorf("redisbroker: %w", err)
	}
	return nil
}

// start holds entries and has them handled. If an entry is held already, the group was created
// again, or our claim had run out. Then start only notes the new delivery.
func (s *session) start(entries []*entry) {
	now := time.Now()
	s.Lock()
	defer s.Unlock()
	for _, e := range entries {
		if old, ok := s.Held[e.id]; ok {
			old.ClaimedAt, old.Lost = now, false
			continue
		}
		e.ClaimedAt = now
		s.Held[e.id] = e
		s.Lanes.Add(e.message.Key, e, e.deliveries-1)
	}
}

// request returns the context for one request.
func (s *session) request() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.Work, requestTimeout)
}

const (
	// takeOverInterval is how often a consumer looks for entries of consumers that crashed or
	// gave them back.
	takeOverInterval = time.Second
	// maxPerRequest is the number of entries in one request, if a task needs several requests.
	maxPerRequest = 100
	firstID       = "0-0"
	// undelivered stands for entries that no consumer of the group has received yet.
	undelivered = ">"
)

// Receive implements consume.Claimer. It first looks for entries of other consumers that crashed
// or stopped, since these are older than new ones.
func (s *session) Receive(_ context.Context, room int) (err error) {
	switch {
	case s.answerLost:
		err = s.startUnheld()
	case time.Since(s.scannedAt) >= takeOverInterval:
		err = s.takeOver(room)
	default:
		err = s.readNew(room)
	}
	err = s.createMissingGroup(err)
	s.answerLost = err != nil
	return err
}

// createMissingGroup creates the group if the error says that it is missing. A group that was
// deleted begins with the oldest entry again, since nobody knows which entries were handled.
func (s *session) createMissingGroup(err error) error {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok || !strings.HasPrefix(reply.Error(), "NOGROUP ") {
		return err
	}
	ctx, cancel := s.request()
	defer cancel()
	err = s.cfg.Client.XGroupCreateMkStream(ctx, s.cfg.Stream, s.cfg.Group, "0").Err()
	if err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP ") { // another consumer has created it meanwhile
		return s.failed("create the consumer group of", err)
	}
	s.Log.WarnContext(s.Work, "the consumer group was missing; it begins with the oldest entry of the stream",
		"fix", "find out what deleted it; without an inbox, old messages are handled again")
	return nil
}

// readNew waits for entries that no consumer has received yet.
func (s *session) readNew(room int) error {
	ctx, cancel := context.WithTimeout(s.Work, s.cfg.WaitTime+requestTimeout)
	defer cancel()
	streams, err := s.cfg.Client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: s.cfg.Group, Consumer: s.name, Streams: []string{s.cfg.Stream, undelivered}, Count: int64(room), Block: s.cfg.WaitTime,
	}).Result()
	if err != nil && !errors.Is(err, redis.Nil) { // Nil: no entry came in time
		return s.failed("read from", err)
	}
	for _, stream := range streams {
		s.start(s.entries(stream.Messages, nil))
	}
	return nil
}

// takeOver takes over entries whose consumer has been silent for ClaimTimeout.
func (s *session) takeOver(room int) error {
	ctx, cancel := s.request()
	defer cancel()
	messages, cursor, deleted, err := s.cfg.Client.XAutoClaimWithDeleted(ctx, &redis.XAutoClaimArgs{
		Stream: s.cfg.Stream, Group: s.cfg.Group, Consumer: s.name, MinIdle: s.cfg.ClaimTimeout, Start: s.cursor, Count: int64(room),
	}).Result()
	if err != nil {
		return s.failed("claim entries of", err)
	}
	for _, id := range deleted {
		s.warnDeleted(id)
	}
	if err := s.startDelivered(messages); err != nil {
		return err
	}
	if s.cursor = cursor; cursor == firstID || len(messages)+len(deleted) == 0 {
		s.scannedAt = time.Now() // the scan is complete, or this part of it had nothing for us
	}
	return nil
}

// startUnheld finds entries that are pending under our name but not held, and starts them.
func (s *session) startUnheld() error {
	for after := firstID; ; {
		ctx, cancel := s.request()
		streams, err := s.cfg.Client.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group: s.cfg.Group, Consumer: s.name, Streams: []string{s.cfg.Stream, after}, Count: maxPerRequest, Block: -1,
		}).Result()
		cancel()
		if err != nil && !errors.Is(err, redis.Nil) {
			return s.failed("read the pending entries of", err)
		}
		if len(streams) == 0 || len(streams[0].Messages) == 0 {
			return nil
		}
		messages := streams[0].Messages
		after = messages[len(messages)-1].ID
		if err := s.startDelivered(s.notHeld(messages)); err != nil {
			return err
		}
	}
}

// notHeld returns the messages that are not held.
func (s *session) notHeld(messages []redis.XMessage) []redis.XMessage {
	s.Lock()
	defer s.Unlock()
	left := messages[:0]
	for _, m := range messages {
		if _, ok := s.Held[m.ID]; !ok {
			left = append(left, m)
		}
	}
	return left
}

// startDelivered starts entries that were delivered before. It asks Redis how often.
func (s *session) startDelivered(messages []redis.XMessage) error {
	if len(messages) == 0 {
		return nil
	}
	ids := make([]string, len(messages))
	for i, m := range messages {
		ids[i] = m.ID
	}
	known, err := s.pending(ids)
	if err != nil {
		return err
	}
	s.start(s.entries(messages, known))
	return nil
}

// pending asks Redis about pending entries: which consumer has them, how long they were idle,
// and how often they were delivered.
func (s *session) pending(ids []string) (map[string]redis.XPendingExt, error) {
	ctx, cancel := s.request()
	defer cancel()
	pipe := s.cfg.Client.Pipeline()
	asked := make([]*redis.XPendingExtCmd, len(ids))
	for i, id := range ids {
		asked[i] = pipe.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: s.cfg.Stream, Group: s.cfg.Group, Start: id, End: id, Count: 1})
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, s.failed("ask for pending entries of", err)
	}
	known := make(map[string]redis.XPendingExt, len(ids))
	for _, cmd := range asked {
		for _, p := range cmd.Val() {
			known[p.ID] = p
		}
	}
	return known, nil
}

// entries decodes the messages. An entry without fields is pending under our name but was
// deleted from the stream. entries drops it.
func (s *session) entries(messages []redis.XMessage, known map[string]redis.XPendingExt) []*entry {
	entries := make([]*entry, 0, len(messages))
	for _, m := range messages {
		if m.Values == nil {
			s.ackDeleted(m.ID)
			continue
		}
		e := &entry{s: s, id: m.ID, fields: m.Values, deliveries: max(int(known[m.ID].RetryCount), 1)}
		e.message, e.err = decode(s.cfg.Stream, m.ID, m.Values)
		entries = append(entries, e)
	}
	return entries
}

// ackDeleted acknowledges an entry that is not in the stream any more, so the group forgets it.
func (s *session) ackDeleted(id string) {
	s.warnDeleted(id)
	ctx, cancel := s.request()
	defer cancel()
	if err := s.cfg.Client.XAck(ctx, s.cfg.Stream, s.cfg.Group, id).Err(); err != nil {
		s.Log.Trouble("cannot acknowledge an entry that does not exist any more", s.failed("acknowledge to", err), "entry", id)
	}
}

func (s *session) warnDeleted(id string) {
	s.Log.WarnContext(s.Work, "an entry was deleted, or trimmed from the stream, before it was handled; it is skipped", "entry", id,
		"fix", "let the stream keep more entries, and find the missing message with postrider verify")
}

// Deleting a consumer also drops the entries that are pending under its name. So the script
// checks for pending entries and deletes the name in one atomic step.
//
//go:embed forget.lua
var forgetSource string

var forgetScript = redis.NewScript(forgetSource)

// forgetConsumers deletes silent consumers from the group, every half ForgetConsumers. Consumers
// never use a name twice, so old names would pile up.
func (s *session) forgetConsumers(ctx context.Context) {
	if s.cfg.ForgetConsumers < 0 {
		return
	}
	for backoff.Pause(ctx, s.cfg.ForgetConsumers/2) {
		names, err := s.delete("", s.cfg.ForgetConsumers)
		if err != nil {
			s.Log.Trouble("cannot delete consumers that are gone", err)
		} else if len(names) > 0 {
			s.Log.InfoContext(s.Work, "deleted consumers that are gone", "consumers", names)
		}
	}
}

// leave deletes our own name from the group, unless entries are pending under it.
func (s *session) leave() {
	if _, err := s.delete(s.name, 0); err != nil {
		s.Log.Trouble("cannot delete this consumer's name from the group", err)
	}
}

// delete deletes the named consumer, or without a name all consumers that were silent for that
// long. It returns the deleted names.
func (s *session) delete(name string, silent time.Duration) ([]string, error) {
	ctx, cancel := s.request()
	defer cancel()
	names, err := forgetScript.Run(ctx, s.cfg.Client, []string{s.cfg.Stream}, s.cfg.Group, name, silent.Milliseconds()).StringSlice()
	if err != nil {
		return nil, s.failed("delete consumers of", err)
	}
	return names, nil
}
