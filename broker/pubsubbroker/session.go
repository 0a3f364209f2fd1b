package pubsubbroker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"github.com/googleapis/gax-go/v2/apierror"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

const (
	// requestTimeout limits every request that does not wait for messages.
	requestTimeout = 10 * time.Second
	// maxAckIDs keeps a request below its limit of 512 KB:
	// https://cloud.google.com/pubsub/quotas#resource_limits
	maxAckIDs = 1000
	// maxAckTries limits the tries of an id that Pub/Sub refuses as transient. The id may wait for
	// the acknowledgement of an earlier message of its key, and that one waits behind these tries.
	maxAckTries = 5
)

// session is one call of Consume. It implements consume.Claimer.
//
// It asks for messages with Pull. The library's own subscriber hides the errors of receiving and
// acknowledging, and goes on with a key after a message was given back.
type session struct {
	*Consumer
	*consume.Session[string, *entry]
	subscription string // the full name
}

func newSession(ctx context.Context, c *Consumer, handle inbox.Handler) *session {
	cfg := &c.cfg
	return &session{
		Consumer: c, subscription: fullName(cfg.Client.Project(), "subscription", cfg.Subscription),
		Session: consume.NewSession[string, *entry](ctx, consume.SessionConfig{
			Subscription: cfg.Subscription, Logger: cfg.Logger,
			Handle: handle, Handlers: cfg.Handlers, Prefetch: cfg.Prefetch, MaxDeliveries: cfg.MaxDeliveries,
			Retry: consume.Retry{Initial: cfg.RetryInitial, Max: cfg.RetryMax},
			// A message's first claim has the subscription's deadline, which we may not read.
			ClaimTimeout: min(cfg.ClaimTimeout, shortestDeadline), StopTimeout: cfg.StopTimeout,
		}),
	}
}

// Receive implements consume.Claimer.
func (s *session) Receive(ctx context.Context, room int) error {
	out, err := s.cfg.Client.SubscriptionAdminClient.Pull(ctx, &pubsubpb.PullRequest{Subscription: s.subscription, MaxMessages: int32(min(room, maxRequestMessages))}, noRetries)
	if meaningOf(err) == answer.TimedOut { // no message came while the client waited
		return nil
	}
	if err != nil {
		return s.failed(ctx, "receive from", err)
	}
	s.Lock()
	defer s.Unlock()
	for _, in := range out.ReceivedMessages {
		// If the message is held already, our claim had run out. Only the newest id acknowledges it.
		e := s.Held[in.GetMessage().GetMessageId()]
		if e == nil {
			e = &entry{s: s, received: in.GetMessage()}
			e.message, e.err = decode(e.received, s.subscription)
			s.Held[e.Key()] = e
			s.Lanes.Add(e.message.Key, e, 0)
		}
		e.ackID, e.ClaimedAt = in.AckId, time.Now()
	}
	return nil
}

// Renew implements consume.Claimer.
func (s *session) Renew(silent time.Duration) error {
	return s.setDeadline("claim messages of", s.Due(silent), s.cfg.ClaimTimeout)
}

// GiveBack implements consume.Claimer.
func (s *session) GiveBack(unhandled []*entry) error {
	return s.setDeadline("return messages to", unhandled, 0)
}

func (s *session) setDeadline(what string, entries []*entry, deadline time.Duration) error {
	ctx, cancel := context.WithTimeout(s.Work, requestTimeout)
	defer cancel()
	for batch := range slices.Chunk(entries, maxAckIDs) {
		err := s.cfg.Client.SubscriptionAdminClient.ModifyAckDeadline(ctx, &pubsubpb.ModifyAckDeadlineRequest{
			Subscription: s.subscription, AckIds: s.ackIDs(batch), AckDeadlineSeconds: int32((deadline + time.Second - 1) / time.Second),
		}, noRetries)
		if err != nil {
			return s.failed(ctx, what, err)
		}
	}
	return nil
}

// Acknowledge implements consume.Claimer.
//
// With exactly-once delivery, Pub/Sub refuses an id that has expired, and always will:
// https://cloud.google.com/pubsub/docs/exactly-once-delivery
// The error's details then have a reason for each refused id. Google's own client tries an id again
// if its reason begins with TRANSIENT_: see processResults in iterator.go of cloud.google.com/go/pubsub/v2.
func (s *session) Acknowledge(batch []*entry) (left []*entry, err error) {
	ctx, cancel := context.WithTimeout(s.Work, requestTimeout)
	defer cancel()
	ids := s.ackIDs(batch)
	err = s.cfg.Client.SubscriptionAdminClient.Acknowledge(ctx, &pubsubpb.AcknowledgeRequest{Subscription: s.subscription, AckIds: ids}, noRetries)
	if err == nil {
		s.Remove(batch...)
		return nil, nil
	}
	var reasons map[string]string
	if details, ok := apierror.FromError(err); ok {
		reasons = details.Metadata()
	}
	invalid := meaningOf(err) == answer.Invalid
	if !invalid && !slices.ContainsFunc(ids, func(id string) bool { return reasons[id] != "" }) {
		return batch, s.failed(ctx, "acknowledge to", err)
	}
	for i, e := range batch {
		reason := reasons[ids[i]]
		if e.ackTries++; e.ackTries < maxAckTries && (strings.HasPrefix(reason, "TRANSIENT_") || reason == "" && !invalid) {
			left = append(left, e)
		} else {
			s.Remove(e)
		}
	}
	if n := len(batch) - len(left); n > 0 {
		s.Log.WarnContext(s.Work, "Pub/Sub rejected an acknowledgement; some handled messages are redelivered", "messages", n, "error", err,
			"fix", "if this repeats, look for slow handlers or a frozen process")
	}
	if len(left) > 0 {
		return left, outbox.Unavailable(fmt.Errorf("pubsubbroker: acknowledge to subscription %q: %w", s.cfg.Subscription, err))
	}
	return nil, nil
}

func (s *session) ackIDs(entries []*entry) []string {
	s.Lock()
	defer s.Unlock()
	ids := make([]string, len(entries))
	for i, e := range entries {
		ids[i] = e.ackID
	}
	return ids
}

// failed says what was being done, and gives an error of Pub/Sub its class.
func (s *session) failed(ctx context.Context, what string, err error) error {
	return classify(ctx, fmt.Errorf("pubsubbroker: %s subscription %q: %w", what, s.cfg.Subscription, err), false)
}
