package sqsbroker

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/internal/transport/awsmsg"
)

// heldMessages are the messages that the session keeps hidden from other consumers.
type heldMessages struct {
	mu  sync.Mutex
	all map[*heldMessage]struct{}
}

func (hs *heldMessages) add(messages []types.Message) []*heldMessage {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	now := time.Now()
	added := make([]*heldMessage, len(messages))
	for i := range messages {
		added[i] = &heldMessage{message: messages[i], receivedAt: now, extendedAt: now}
		hs.all[added[i]] = struct{}{}
	}
	return added
}

func (hs *heldMessages) remove(gone ...*heldMessage) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, h := range gone {
		delete(hs.all, h)
	}
}

func (hs *heldMessages) count() int {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	return len(hs.all)
}

// extendedBefore returns the messages that were received or last extended before t.
func (hs *heldMessages) extendedBefore(t time.Time) []*heldMessage {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	var due []*heldMessage
	for h := range hs.all {
		if h.extendedAt.Before(t) {
			due = append(due, h)
		}
	}
	return due
}

// markExtended notes that the messages were hidden again at the given time.
func (hs *heldMessages) markExtended(batch []*heldMessage, at time.Time) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, h := range batch {
		h.extendedAt = at
	}
}

// markHandled notes that the message was handled and must be deleted.
func (hs *heldMessages) markHandled(h *heldMessage) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	h.handled = true
}

// isBeingHandled reports whether the message is being handled, or will be soon.
func (hs *heldMessages) isBeingHandled(h *heldMessage) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	_, ok := hs.all[h]
	return ok && !h.handled
}

// extend hides the messages again that were last extended at least silent ago.
func (s *session) extend(ctx context.Context, silent time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, 2*silent)
	defer cancel()
	var wg sync.WaitGroup
	for batch := range batches(s.held.extendedBefore(time.Now().Add(-silent))) {
		wg.Go(func() {
			sent := time.Now()
			err := s.setVisibility(ctx, batch, s.extension, s.warnNotExtended)
			if err == nil {
				s.held.markExtended(batch, sent)
			} else if s.work.Err() == nil && ctx.Err() != context.Canceled {
				s.log.Trouble("cannot extend the visibility of messages that are being handled", err, "messages", len(batch))
			}
		})
	}
	wg.Wait()
}

// extension returns for how long a heartbeat hides the message: the visibility timeout, or less if
// SQS would refuse that. If no time is left, SQS refuses, and warnNotExtended reports it.
func (s *session) extension(h *heldMessage) time.Duration {
	if left := h.hideable(); left >= time.Second {
		return min(s.cfg.VisibilityTimeout, left)
	}
	return s.cfg.VisibilityTimeout
}

// hideable returns for how long SQS may still hide the message. It is negative if the time is
// over.
func (h *heldMessage) hideable() time.Duration { return maxHidden - time.Since(h.receivedAt) }

// warnNotExtended is called if SQS refuses to extend a message, because its time was over or 12
// hours have passed. Another consumer may then receive the message while it is being handled
// here.
func (s *session) warnNotExtended(h *heldMessage, err error) {
	if !s.held.isBeingHandled(h) {
		// The message was given back or deleted during the request, or SQS has deleted it and
		// the answer has not arrived yet. In any other case, the deletion reports the problem.
		return
	}
	s.log.WarnContext(s.work, "a message that is being handled may be redelivered",
		"sqs_id", aws.ToString(h.message.MessageId), "error", err,
		"fix", "if this repeats, look for slow handlers or a frozen process")
}

func batches(hs []*heldMessage) iter.Seq[[]*heldMessage] { return slices.Chunk(hs, maxBatch) }

// delete deletes handled messages. It returns those that must be tried again, and the reason.
func (s *session) delete(batch []*heldMessage) (left []*heldMessage, err error) {
	ctx, cancel := context.WithTimeout(s.work, requestTimeout)
	defer cancel()
	in := &sqs.DeleteMessageBatchInput{QueueUrl: aws.String(s.url)}
	for i, h := range batch {
		in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: h.message.ReceiptHandle})
	}
	out, err := s.cfg.Client.DeleteMessageBatch(ctx, in, callOptions)
	if err != nil {
		return batch, awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: delete from queue %q: %w", s.queue.name, err))
	}
	done := make([]bool, len(batch))
	finish := func(id *string) *heldMessage {
		i, err := strconv.Atoi(aws.ToString(id))
		if err != nil || i < 0 || i >= len(batch) {
			return nil
		}
		done[i] = true
		s.held.remove(batch[i])
		s.blocked.handled(batch[i])
		return batch[i]
	}
	for _, ok := range out.Successful {
		finish(ok.Id)
	}
	err = fmt.Errorf("sqsbroker: queue %q did not report whether it deleted some messages", s.queue.name)
	for _, failed := range out.Failed {
		refusal := entryError(failed)
		if !receiptRefused(refusal.Code) {
			err = awsmsg.ClassifyEntry(fmt.Errorf("sqsbroker: queue %q refused to delete a message: %w", s.queue.name, refusal), len(out.Successful) > 0)
			continue
		}
		if h := finish(failed.Id); h != nil {
			s.log.WarnContext(ctx, "a handled message cannot be deleted any more; it may be redelivered",
				"sqs_id", aws.ToString(h.message.MessageId), "error", refusal,
				"fix", "if this repeats, look for slow handlers or a frozen process")
		}
	}
	for i, h := range batch {
		if !done[i] {
			left = append(left, h)
		}
	}
	if len(left) == 0 {
		err = nil
	}
	return left, err
}

// receiptRefused reports whether SQS refused the receipt handle: it has expired, or a later
// delivery has replaced it.
func receiptRefused(code string) bool {
	switch awsmsg.BareCode(code) {
	case "ReceiptHandleIsInvalid", "InvalidIdFormat", "InvalidParameterValue":
		return true
	}
	return false
}
