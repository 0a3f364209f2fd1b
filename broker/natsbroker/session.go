package natsbroker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// session is one call of Consume.
type session struct {
	*Consumer
	*consume.Session[uint64, *entry]
	link    *link
	durable jetstream.Consumer // nil: look for it before the next Fetch

	mayNotCheck atomic.Bool // we lack the permissions for checkDeadLetters

	// The lock guards these fields, too.
	streamCreated time.Time // when the stream was created
	// denied holds the server's reports of subjects to which we may not publish. The requests
	// themselves get no answer. All acknowledgements have one entry, under ackSubjects.
	denied map[string]error
}

// These are the beginnings of the subjects to which a session sends its requests.
const (
	ackSubjects      = "$JS.ACK." // each delivery has a subject of its own
	streamSubjects   = "$JS.API.STREAM."
	consumerSubjects = "$JS.API.CONSUMER."
	nextSubjects     = consumerSubjects + "MSG.NEXT."
)

func newSession(ctx context.Context, c *Consumer, handle inbox.Handler) *session {
	cfg := &c.cfg
	return &session{
		Consumer: c,
		Session: consume.NewSession[uint64, *entry](ctx, consume.SessionConfig{
			Stream: cfg.Stream, Group: cfg.Group, Logger: cfg.Logger,
			Handle: handle, Handlers: cfg.Handlers, Prefetch: cfg.Prefetch, MaxDeliveries: cfg.MaxDeliveries,
			Retry:        consume.Retry{Initial: cfg.RetryInitial, Max: cfg.RetryMax},
			ClaimTimeout: cfg.ClaimTimeout, StopTimeout: cfg.StopTimeout,
		}),
		link:   newLink(cfg.Server, jetstream.WithDefaultTimeout(requestTimeout)),
		denied: map[string]error{},
	}
}

// start holds a message and has it handled. If the message is held already, our claim had run
// out and the server delivered it again. Then start only notes the new delivery.
func (s *session) start(e *entry) {
	s.Lock()
	defer s.Unlock()
	e.ClaimedAt = time.Now()
	if old, ok := s.Held[e.sequence]; ok {
		if old.storedAt.Equal(e.storedAt) {
			old.delivery, old.ClaimedAt = e.delivery, e.ClaimedAt
			return
		}
		old.Lost = true
	}
	s.Held[e.sequence] = e
	s.Lanes.Add(e.message.Key, e, 0)
}

// checkStreamIdentity notes when the stream was created. If the time has changed, the stream is
// another one, and the same sequence numbers are other messages. So the held messages must not
// be acknowledged, and checkStreamIdentity drops them.
func (s *session) checkStreamIdentity(created time.Time) {
	s.Lock()
	defer s.Unlock()
	if !s.streamCreated.Equal(created) {
		for _, e := range s.Held {
			e.Lost = true
		}
		clear(s.Held)
	}
	s.streamCreated = created
}

// request returns the context for one request.
func (s *session) request() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.Work, requestTimeout)
}

// noteServerError is the callback for link.addListener. It notes what we may not publish.
func (s *session) noteServerError(subject string, err error) {
	if subject == "" { // the connection has ended; link.addCause knows why
		return
	}
	if strings.HasPrefix(subject, consumerSubjects+"LIST.") || strings.HasPrefix(subject, streamSubjects) && subject != streamSubjects+"INFO."+s.Stream {
		return // only checkDeadLetters asks there
	}
	if strings.HasPrefix(subject, ackSubjects) {
		subject = ackSubjects
	}
	s.Lock()
	defer s.Unlock()
	s.denied[subject] = err
}

// takeDenied returns the server's report that we may not publish to a subject with this
// beginning, or nil. It forgets the report.
func (s *session) takeDenied(beginning string) (denied error) {
	s.Lock()
	defer s.Unlock()
	for subject, err := range s.denied {
		if strings.HasPrefix(subject, beginning) {
			denied = err
			delete(s.denied, subject)
		}
	}
	return denied
}

// failed says what was being done and gives an error of NATS its class. subjects is the
// beginning of the subjects to which the request was sent. If we may not publish there, the
// request got no answer. So failed adds the server's report.
func (s *session) failed(what, subjects string, err error) error {
	if denied := s.takeDenied(subjects); denied != nil {
		err = fmt.Errorf("%w: %w", denied, err)
	}
	return classify(fmt.Errorf("natsbroker: %s stream %q, group %q: %w", what, s.Stream, s.Group, unmaskDisconnect(s.link.addCause(err))), false)
}

// Receive implements consume.Claimer.
func (s *session) Receive(ctx context.Context, room int) (err error) {
	if s.durable == nil {
		if s.durable, err = s.durableConsumer(ctx); err != nil {
			return err
		}
	}
	if err = s.fetch(ctx, room); err != nil {
		s.durable = nil // it may have been deleted
	}
	return err
}

// fetch receives at most room messages and starts each one as soon as it comes.
func (s *session) fetch(ctx context.Context, room int) error {
	if _, err := s.link.get(ctx); err != nil { // without a connection, each Fetch would leak a subscription
		return err
	}
	room, wait := withinLimits(&s.durable.CachedInfo().Config, room, s.cfg.WaitTime)
	batch, err := s.durable.Fetch(room, jetstream.FetchMaxWait(wait))
	if err != nil {
		return s.failed("read from", nextSubjects, err)
	}
	for delivery := range batch.Messages() {
		s.start(s.entry(delivery))
	}
	if err = batch.Error(); err == nil {
		err = s.takeDenied(nextSubjects) // looks like a stream without new messages
	}
	if err != nil {
		return s.failed("read from", nextSubjects, err)
	}
	return nil
}

// withinLimits returns the largest request that the durable consumer allows. The server refuses
// a larger one, and sends no messages (consumer.processNextMsgRequest in nats-server).
func withinLimits(cfg *jetstream.ConsumerConfig, room int, wait time.Duration) (int, time.Duration) {
	if cfg.MaxRequestBatch > 0 {
		room = min(room, cfg.MaxRequestBatch)
	}
	if cfg.MaxRequestExpires > 0 {
		wait = min(wait, cfg.MaxRequestExpires)
	}
	return room, wait
}

func (s *session) entry(delivery jetstream.Msg) *entry {
	e := &entry{s: s, delivery: delivery}
	place, err := delivery.Metadata()
	if err != nil { // every message from a durable consumer has metadata
		e.err = err
		return e
	}
	e.sequence, e.storedAt = place.Sequence.Stream, place.Timestamp
	e.message, e.err = decode(delivery, s.cfg.Stream, e.sequence, e.storedAt)
	return e
}

// durableConsumer returns the durable consumer. It creates the consumer if it does not exist.
func (s *session) durableConsumer(ctx context.Context) (jetstream.Consumer, error) {
	js, err := s.link.get(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.request()
	defer cancel()
	stream, err := js.Stream(ctx, s.cfg.Stream)
	if err != nil {
		return nil, s.failed("look for", streamSubjects, err)
	}
	s.checkStreamIdentity(stream.CachedInfo().Created)
	durable, err := stream.Consumer(ctx, s.cfg.Group)
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		durable, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
			Durable: s.cfg.Group, FilterSubject: s.cfg.Subject, AckPolicy: jetstream.AckExplicitPolicy, AckWait: s.cfg.ClaimTimeout,
			MaxAckPending: -1, // no limit on the server: each Consumer has its own (Prefetch)
		})
		if err == nil {
			s.Log.WarnContext(s.Work, "the durable consumer was missing; it begins with the oldest message of the stream",
				"fix", "find out what deleted it; without an inbox, old messages are handled again")
		}
	}
	if err != nil {
		return nil, s.failed("look for the consumer of", consumerSubjects, err)
	}
	cfg := durable.CachedInfo().Config
	if err := s.checkDurable(&cfg, stream.CachedInfo().Config.Subjects); err != nil {
		return nil, outbox.Refused(fmt.Errorf("natsbroker: stream %q, group %q: %w", s.cfg.Stream, s.cfg.Group, err))
	}
	s.Lock()
	defer s.Unlock()
	s.ClaimTimeout = cfg.AckWait
	for _, d := range cfg.BackOff { // BackOff replaces ack_wait if it is set
		s.ClaimTimeout = min(s.ClaimTimeout, d)
	}
	return durable, nil
}

// checkDurable returns what is wrong with a durable consumer that somebody else has created.
func (s *session) checkDurable(cfg *jetstream.ConsumerConfig, subjects []string) error {
	filters := filtersOf(cfg)
	var errs []error
	if cfg.AckPolicy != jetstream.AckExplicitPolicy {
		errs = append(errs, errors.New("the consumer has no explicit acknowledgements (ack_policy): delete it, so that it is created again"))
	}
	if cfg.MaxDeliver > 0 {
		errs = append(errs, fmt.Errorf("the consumer has max_deliver=%d, after which NATS silently drops a message: set it to -1", cfg.MaxDeliver))
	}
	if cfg.HeadersOnly {
		errs = append(errs, errors.New("the consumer gets no payloads (headers_only): delete it, so that it is created again"))
	}
	if s.cfg.Subject != "" && (len(filters) != 1 || filters[0] != s.cfg.Subject) {
		errs = append(errs, fmt.Errorf("the consumer filters on the subjects %q, but should filter on %q: change it, or use another group", filters, s.cfg.Subject))
	}
	if len(filters) == 0 {
		filters = subjects
	}
	for _, f := range filters {
		if covers(f, s.cfg.DeadLetters) {
			errs = append(errs, fmt.Errorf("the consumer would get its own dead letters: %q is a subject of %q", s.cfg.DeadLetters, f))
		}
	}
	return errors.Join(errs...)
}

// filtersOf returns the subjects that a consumer takes. None means all subjects of the stream.
func filtersOf(cfg *jetstream.ConsumerConfig) []string {
	if cfg.FilterSubject != "" {
		return []string{cfg.FilterSubject}
	}
	return cfg.FilterSubjects
}

// covers reports whether the pattern matches the subject. In the pattern, * stands for one part
// between dots, and > for one or more parts at the end.
func covers(pattern, subject string) bool {
	for {
		want, patternRest, moreWanted := strings.Cut(pattern, ".")
		have, subjectRest, more := strings.Cut(subject, ".")
		switch {
		case want == ">":
			return true
		case want != "*" && want != have || moreWanted != more:
			return false
		case !more:
			return true
		}
		pattern, subject = patternRest, subjectRest
	}
}
