package natsbroker

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/outbox"
)

// entry is a message that the server delivered to us. We have neither acknowledged it nor given
// it back.
type entry struct {
	consume.Claim // lost: the stream was deleted
	s             *session
	sequence      uint64
	storedAt      time.Time // when the stream stored the message
	message       outbox.Message
	err           error         // why the message cannot be decoded
	deliveries    int           // how often the message was handled
	delivery      jetstream.Msg // the latest delivery of the message; the session's lock guards it
}

var _ consume.Delivery = (*entry)(nil)

func (e *entry) Key() uint64 { return e.sequence }

func (e *entry) Message() (outbox.Message, error) { return e.message, e.err }

func (e *entry) Attrs() []any { return []any{"sequence", e.sequence} }

// latest returns the latest delivery. lost means that the stream was deleted.
func (e *entry) latest() (delivery jetstream.Msg, lost bool) {
	e.s.Lock()
	defer e.s.Unlock()
	return e.delivery, e.Lost
}

// Begin reports whether the message is still ours. If the server has not heard from us for
// long, it gives the message to another consumer, now or soon. The server began to count a
// little earlier than we did. So Begin already returns false in the last quarter of the claim
// time.
func (e *entry) Begin(count int) (ours bool, err error) {
	e.s.Lock()
	ours = !e.Lost && time.Since(e.ClaimedAt) < e.s.ClaimTimeout*3/4
	e.s.Unlock()
	if !ours {
		e.s.Log.WarnContext(e.s.Work, "another consumer has taken over a message before this one handled it", "sequence", e.sequence, "message_id", e.message.ID,
			"fix", "if this repeats, look for slow handlers or a frozen process")
		e.s.Remove(e)
	}
	e.deliveries = count
	return ours, nil
}

// End has a finished message acknowledged.
func (e *entry) End(how consume.Outcome) {
	if how == consume.Done {
		e.s.Finish(e)
	}
}

// Bury publishes the message to the dead letters, unless their stream would drop it.
func (e *entry) Bury(why error) error {
	s := e.s
	if err := s.checkDeadLetters(); err != nil {
		return err
	}
	ctx, cancel := s.request()
	defer cancel()
	js, err := s.link.get(ctx)
	if err != nil {
		return err
	}
	_, err = js.PublishMsg(ctx, e.deadLetter(why))
	if errors.Is(err, nats.ErrMaxPayload) { // the headers have made it too large
		err = fmt.Errorf("%w: raise max_payload a little", err)
	}
	if err != nil {
		return s.failed(fmt.Sprintf("publish to subject %q, the dead letters of", s.cfg.DeadLetters), s.cfg.DeadLetters, err)
	}
	return nil
}

// checkDeadLetters returns an error if the stream of the dead letters is known to drop them. The
// permission to ask is optional. Other errors are left to the publishing.
func (s *session) checkDeadLetters() error {
	subject, err := destination.New(s.cfg.DeadLetters, subjectRules)
	if err != nil || s.mayNotCheck.Load() {
		return nil
	}
	ctx, cancel := s.request()
	defer cancel()
	found, _ := (&Publisher{subject: subject, link: s.link}).Check(ctx)
	if found.Unknown != "" {
		s.mayNotCheck.Store(true) // the server logs each request that it refuses
	}
	if len(found.Warnings) > 0 {
		w := found.Warnings[0]
		return outbox.Refused(fmt.Errorf("natsbroker: subject %q would drop dead letters: %s: run %s", s.cfg.DeadLetters, w.Problem, w.Mend))
	}
	return nil
}

// deadLetter returns the original message with headers that say why it failed.
func (e *entry) deadLetter(why error) *nats.Msg {
	s := e.s
	delivery, _ := e.latest()
	header := maps.Clone(delivery.Headers())
	maps.DeleteFunc(header, func(name string, _ []string) bool { return isServerHeader(name) || reservedHeaders[name] })
	if header == nil {
		header = nats.Header{}
	}
	header.Set(headerError, oneLine(consume.ErrorText(why)))
	header.Set(headerSource, s.cfg.Stream)
	header.Set(headerSourceSubject, delivery.Subject())
	header.Set(headerSourceSequence, strconv.FormatUint(e.sequence, 10))
	header.Set(headerGroup, s.cfg.Group)
	header.Set(headerDeliveries, strconv.Itoa(e.deliveries))
	// If we crash before the acknowledgement, the message is published again. This id lets the
	// stream drop the duplicate.
	header.Set(jetstream.MsgIDHeader, fmt.Sprintf("%s/%s/%d/%d", s.cfg.Stream, s.cfg.Group, e.sequence, e.storedAt.UnixNano()))
	return &nats.Msg{Subject: s.cfg.DeadLetters, Header: header, Data: delivery.Data()}
}

// oneLine makes a text fit into a header.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' }), " ")
}
