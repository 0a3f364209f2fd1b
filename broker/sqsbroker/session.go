package sqsbroker

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// session is one call of Consume. A message takes this way:
//
//	poll → (slot) → handle → deletes
//	                  └ error → visibility set to the retry delay
//
// Heartbeats (hold.go) keep a message hidden until it is deleted or given back. While the
// handler is unavailable, the gate keeps the message, and the session receives no others.
//
// There is one slot for each message that may be handled at the same time. A poll takes a slot
// before it asks for a message. The slot is freed after the message was handled and the
// deleting goroutine's channel has room for it. So if SQS deletes nothing any more, the session
// stops receiving.
type session struct {
	*Consumer
	url    string
	handle inbox.Handler
	// work is the context of everything that goes on after a stop.
	work    context.Context
	log     consume.Log
	trouble *consume.TroubleLog // with receiving
	slots   chan struct{}
	deletes chan *heldMessage
	held    heldMessages
	blocked blockedGroups
	gate    *consume.Gate
	running sync.WaitGroup // running handlers
}

// heldMessage is a message that was received and is neither deleted nor given back.
type heldMessage struct {
	message    types.Message
	receivedAt time.Time
	extendedAt time.Time // when the message was received or last extended
	handled    bool      // the message was handled and must be deleted
}

func newSession(ctx context.Context, c *Consumer, log consume.Log, url string, handle inbox.Handler) *session {
	return &session{
		Consumer: c,
		url:      url,
		handle:   inbox.Recover(handle),
		work:     context.WithoutCancel(ctx),
		log:      log,
		trouble:  log.Receiving(),
		slots:    make(chan struct{}, c.cfg.Handlers),
		deletes:  make(chan *heldMessage, maxBatch*c.cfg.Pollers),
		held:     heldMessages{all: map[*heldMessage]struct{}{}},
		blocked:  blockedGroups{groups: map[string]*blockedGroup{}, requests: map[chan struct{}]bool{}},
		gate:     consume.NewGate(ctx, log),
	}
}

func (s *session) run(ctx context.Context) error {
	beating, stopBeating := context.WithCancel(s.work)
	var heart sync.WaitGroup
	heart.Go(func() {
		consume.Heartbeat(beating, func() time.Duration { return s.cfg.VisibilityTimeout }, func(silent time.Duration) { s.extend(beating, silent) })
	})

	acks := consume.Acks[*heldMessage]{Tell: s.delete, Most: maxBatch, Delay: s.cfg.DeleteDelay, StopTimeout: s.cfg.StopTimeout, Log: s.log}
	var deleters sync.WaitGroup
	for range s.cfg.Pollers {
		deleters.Go(func() { acks.Run(ctx, s.deletes) })
	}
	var pollers sync.WaitGroup
	for range s.cfg.Pollers {
		pollers.Go(func() { s.poll(ctx) })
	}

	pollers.Wait()
	s.running.Wait()
	s.gate.Wait()
	close(s.deletes)
	deleters.Wait()
	stopBeating()
	heart.Wait()
	if left := s.held.count(); left > 0 {
		return fmt.Errorf("sqsbroker: stopped with %d handled messages that queue %q did not delete: they will be redelivered", left, s.queue.name)
	}
	return nil
}

// poll asks for as many messages as there are free slots, but at most for a batch.
func (s *session) poll(ctx context.Context) {
	wait := new(backoff.Backoff)
	for {
		n := s.takeSlots(ctx)
		if n == 0 {
			return
		}
		if !s.gate.Await() {
			s.freeSlots(n)
			return
		}
		ask, patience, ended := s.blocked.limit(n, s.cfg.WaitTime)
		s.freeSlots(n - ask)
		n = ask
		messages, err := s.receive(ctx, s.url, n, patience)
		ended()
		if err != nil {
			s.freeSlots(n)
			if ctx.Err() != nil {
				return
			}
			s.trouble.Failed(err)
			if !wait.Sleep(ctx) {
				return
			}
			continue
		}
		s.trouble.Worked()
		wait.Reset()
		s.freeSlots(n - len(messages))
		received := s.held.add(messages)
		if ctx.Err() != nil {
			s.giveBack(received, 0)
			return
		}
		s.dispatch(ctx, received)
	}
}

// takeSlots waits for a free slot and takes up to maxBatch of them. After the stop it returns
// 0.
func (s *session) takeSlots(ctx context.Context) int {
	select {
	case <-ctx.Done():
		return 0
	case s.slots <- struct{}{}:
	}
	if ctx.Err() != nil { // select may have chosen the slot though ctx had ended
		s.freeSlots(1)
		return 0
	}
	n := 1
	for ; n < maxBatch; n++ {
		select {
		case s.slots <- struct{}{}:
		default:
			return n
		}
	}
	return n
}

func (s *session) freeSlots(n int) {
	for range n {
		<-s.slots
	}
}

// dispatch starts the handlers: one for each message, or on a FIFO queue one for each group.
func (s *session) dispatch(ctx context.Context, received []*heldMessage) {
	for _, group := range s.groups(received) {
		s.running.Go(func() {
			for i, h := range group {
				if i > 0 && ctx.Err() != nil {
					s.giveBack(group[i:], 0)
					return
				}
				delay, ok := s.handleOne(h)
				if !ok {
					if s.queue.fifo() {
						delay = s.blocked.block(group[i:], delay)
					}
					s.giveBack(group[i:], delay)
					return
				}
				s.held.markHandled(h)
				s.deletes <- h
				s.freeSlots(1)
			}
		})
	}
}

func (s *session) groups(received []*heldMessage) [][]*heldMessage {
	var groups [][]*heldMessage
	at := map[string]int{}
	for _, h := range received {
		if s.queue.fifo() {
			name := h.group()
			if i, ok := at[name]; ok {
				groups[i] = append(groups[i], h)
				continue
			}
			at[name] = len(groups)
		}
		groups = append(groups, []*heldMessage{h})
	}
	return groups
}

func (h *heldMessage) id() string { return aws.ToString(h.message.MessageId) }

func (h *heldMessage) group() string {
	if id, ok := h.message.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)]; ok {
		return id
	}
	// Some emulators do not return the group id. The key serves as well.
	if key, ok := h.message.MessageAttributes[awsmsg.AttrKey]; ok {
		return attribute(key).Value
	}
	return h.id()
}

// handleOne handles one message. If it returns false, the message must come again after the
// delay.
func (s *session) handleOne(h *heldMessage) (delay time.Duration, ok bool) {
	count, _ := strconv.Atoi(h.message.Attributes[string(types.MessageSystemAttributeNameApproximateReceiveCount)])
	if err := s.checkEnvelopes(&h.message); err != nil {
		logUnopened(s.log, &h.message, err)
		return s.retryDelay(count, false), false // the message is not at fault
	}
	m, err := s.decode(&h.message)
	if err != nil {
		s.log.ErrorContext(s.work, "message cannot be decoded; left to the dead-letter queue",
			"sqs_id", aws.ToString(h.message.MessageId), "receives", count, "error", err,
			"fix", "check the format that its producer sends")
		return s.retryDelay(count, true), false
	}
	called, err := s.gate.Call(nil, func() error { return s.handle(s.work, m) })
	if !called {
		return 0, false
	}
	if err != nil {
		permanent := outbox.ClassOf(err) == outbox.ClassPermanent
		s.log.Failure("handler failed; the message is redelivered", m, err, "receives", count)
		return s.retryDelay(count, permanent), false
	}
	return 0, true
}

// giveBack makes the messages visible after the delay, and frees their slots. It shortens the
// delay if SQS does not allow it. If the request fails, the messages become visible after the
// visibility timeout. A negative delay leaves them to that timeout, too.
func (s *session) giveBack(given []*heldMessage, delay time.Duration) {
	s.held.remove(given...)
	defer s.freeSlots(len(given))
	if delay < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(s.work, requestTimeout)
	defer cancel()
	atMost := func(h *heldMessage) time.Duration { return min(delay, max(0, h.hideable())) }
	for batch := range batches(given) {
		if err := s.setVisibility(ctx, batch, atMost, s.warnNotGivenBack); err != nil {
			s.log.Trouble("cannot release messages; they are redelivered later", err, "messages", len(batch))
			return
		}
	}
}

func (s *session) warnNotGivenBack(h *heldMessage, err error) {
	s.log.WarnContext(s.work, "SQS rejected the delay of a message; it is redelivered when its visibility timeout ends",
		"sqs_id", h.id(), "error", err,
		"fix", "if this repeats, look for slow handlers or a frozen process")
}

// setVisibility changes the visibility timeout of the messages in one request, to what timeout
// returns. It calls refused for each message that SQS refused.
func (s *session) setVisibility(ctx context.Context, batch []*heldMessage, timeout func(*heldMessage) time.Duration, refused func(h *heldMessage, err error)) error {
	in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: aws.String(s.url)}
	for i, h := range batch {
		in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{
			Id: aws.String(strconv.Itoa(i)), ReceiptHandle: h.message.ReceiptHandle, VisibilityTimeout: seconds(timeout(h)),
		})
	}
	out, err := s.cfg.Client.ChangeMessageVisibilityBatch(ctx, in, callOptions)
	if err != nil {
		return awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: change the visibility of messages of queue %q: %w", s.queue.name, err))
	}
	for _, failed := range out.Failed {
		if i, err := strconv.Atoi(aws.ToString(failed.Id)); err == nil && i >= 0 && i < len(batch) {
			refused(batch[i], entryError(failed))
		}
	}
	return nil
}
