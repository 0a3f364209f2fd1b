package natsbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/outbox"
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Server is the NATS server. Required.
	Server Server
	// Subject is the subject to which messages are published. Required. {topic}, {key} and {type}
	// are replaced by the message's values. A stream must match the subject; the Publisher creates
	// no streams.
	Subject string
	// Stream is the stream that must store the messages. If another stream matches the subject, the
	// message is refused. The default is any stream.
	Stream string
	// Window is the maximum number of messages that wait for acknowledgements at the same time, in
	// all calls together. The default is 4000.
	Window int
	// AckTimeout is how long a message waits for its acknowledgement. After that its error has the
	// class outbox.ClassUnavailable, and it no longer counts toward Window. The default is 10
	// seconds.
	AckTimeout time.Duration
}

const (
	defaultWindow     = 4000
	defaultAckTimeout = 10 * time.Second
	// maxSubject is the longest subject in bytes. The server reads the subject as part of a
	// line of at most 4096 bytes (max_control_line). It closes the connection if a line is
	// longer.
	maxSubject = 3900
)

// Publisher sends messages to JetStream. It implements outbox.Publisher.
type Publisher struct {
	to      string // see RouteTo
	cfg     PublisherConfig
	subject *destination.Template
	link    *link
}

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// does not connect: the first Publish does.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	subject, err := destination.New(cfg.Subject, subjectRules)
	errs := []error{cfg.Server.check(), err}
	if cfg.Stream != "" {
		errs = append(errs, checkName("stream", cfg.Stream))
	}
	cfg.Window, cfg.AckTimeout = cmp.Or(cfg.Window, defaultWindow), cmp.Or(cfg.AckTimeout, defaultAckTimeout)
	if cfg.Window < 0 || cfg.AckTimeout < time.Millisecond {
		errs = append(errs, fmt.Errorf("a window of %d messages that wait for %v: neither may be negative, nor the time shorter than 1ms", cfg.Window, cfg.AckTimeout))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("natsbroker: publisher: %w", err)
	}
	l := newLink(cfg.Server, jetstream.WithPublishAsyncMaxPending(cfg.Window), jetstream.WithPublishAsyncTimeout(cfg.AckTimeout))
	return &Publisher{to: brokerurl.Hostless("nats", cfg.Subject, paramStream, cfg.Stream), cfg: cfg, subject: subject, link: l}, nil
}

// subjectRules are the rules of NATS
// (https://docs.nats.io/nats-concepts/subjects#characters-allowed-and-recommended-for-subject-names).
// A dot in a message's topic, key or type separates parts of the subject.
var subjectRules = destination.Rules{
	Kind: "subject",
	Check: func(name string) error {
		switch {
		case name == "":
			return errors.New("a subject is required (in a URL: nats://HOST/SUBJECT)")
		case len(name) > maxSubject:
			return fmt.Errorf("subject %q… has %d bytes, at most %d are allowed", name[:64], len(name), maxSubject)
		case strings.HasPrefix(name, ".") || strings.HasSuffix(name, ".") || strings.Contains(name, ".."):
			return fmt.Errorf("subject %q has an empty part between its dots", name)
		case strings.ContainsFunc(name, func(r rune) bool { return !allowedInSubject(r) }):
			return fmt.Errorf("subject %q has a space, a control character, * or > in it", name)
		}
		return nil
	},
	Character: allowedInSubject,
}

// isSpecialSubject reports whether the server or a client acts on messages to the subject.
// These subjects are for requests to JetStream and the system account ($JS, $SYS), and for
// answers to requests (https://docs.nats.io/nats-concepts/subjects#reserved-subject-names).
func isSpecialSubject(subject string) bool {
	first, _, _ := strings.Cut(subject, ".")
	return strings.HasPrefix(first, "$") || first == "_INBOX" || first == "_R_" || first == "_GR_"
}

func allowedInSubject(r rune) bool { return r > ' ' && r != 0x7f && r != '*' && r != '>' }

// checkName checks the name of a stream or a consumer. Such names are parts of subjects and of
// file paths.
func checkName(kind, name string) error {
	if name == "" {
		return fmt.Errorf("a %s is required (in a URL: %[1]s=NAME)", kind)
	}
	if strings.ContainsFunc(name, func(r rune) bool { return !allowedInSubject(r) || strings.ContainsRune(`./\`, r) }) {
		return fmt.Errorf(`the %s %q has a space, a control character, or one of . * > / \ in it`, kind, name)
	}
	return nil
}

// Publish implements outbox.Publisher. It sends messages without waiting for the
// acknowledgements of earlier ones. Each message has its own result. BrokerID is the stream and
// the sequence number there, such as ORDERS/17. If the stream already has the message on this
// subject, the message counts as sent.
//
// Publish returns when ctx ends. Messages that were sent by then may still arrive later, so do
// not change the payloads afterwards.
//
// Messages of one call with the same key are sent in order, each after the acknowledgement of the
// previous one. If one of them must be retried, the later ones are not sent, and get errors of the
// same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	c := &call{Publisher: p, results: make([]outbox.Result, len(msgs)), changed: make(chan struct{}, 1)}
	items := make([]item, 0, len(msgs))
	for i := range msgs {
		it, err := p.item(&msgs[i])
		if err != nil {
			c.results[i].Err = outbox.Unsent(outbox.Permanent(fmt.Errorf("natsbroker: %w", err)))
			continue
		}
		it.index = i
		items = append(items, it)
	}
	if len(items) == 0 {
		return c.results
	}
	js, err := p.link.get(ctx)
	if err != nil {
		for _, it := range items {
			c.fail(it, err)
		}
		return c.results
	}
	c.js = js
	defer p.link.addListener(c.noteServerError)()
	waves.InOrder(c.results, items, errorPrefix, func(wave []item) { c.send(ctx, wave) })
	return c.results
}

// Destination implements outbox.Resolver. It returns the message's subject, or an empty string
// if all messages go to one subject.
func (p *Publisher) Destination(m *outbox.Message) string { return p.subject.Destination(m) }

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "nats", Destination: p.subject.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

// Close closes the connection. Calls in progress, and later ones, return errors.
func (p *Publisher) Close() error {
	p.link.close()
	return nil
}

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that a stream's subjects match the configured subject,
// or that the configured stream exists. It warns if the stream drops messages because no consumer
// matches them. If the subject has a placeholder and no stream is configured, it warns of each such
// stream that the subject may reach. For that warning the user must be allowed to publish to
// $JS.API.STREAM.INFO.S and $JS.API.CONSUMER.LIST.S, where S is the stream.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found := outbox.Checked{Partly: p.subject.Derived()}
	js, err := p.link.get(ctx)
	if err != nil {
		return found, err
	}
	subject, names := p.subject.String(), []string{p.cfg.Stream}
	if !found.Partly || p.cfg.Stream == "" {
		if names, err = p.reachableStreams(ctx, js); err != nil {
			return unknown(found, fmt.Errorf("which stream captures subject %q: %w", subject, err))
		}
	}
	switch {
	case !found.Partly && len(names) == 0:
		return found, classify(fmt.Errorf("%s: no stream captures this subject: %w", errorPrefix(subject), jetstream.ErrStreamNotFound), false)
	case p.cfg.Stream != "" && names[0] != p.cfg.Stream:
		return found, outbox.Refused(fmt.Errorf("%s: it is captured by stream %q, not %q", errorPrefix(subject), names[0], p.cfg.Stream))
	}
	for _, name := range names {
		kept, err := p.keepsMessages(ctx, js, name)
		if err != nil {
			return unknown(found, err)
		}
		if !kept {
			problem := fmt.Sprintf("messages are dropped until a consumer subscribes to them: stream %q has none, and its retention is interest", name)
			if found.Partly && p.cfg.Stream == "" {
				problem = "if they reach this stream, " + problem + ". If they go to another, name that with ?stream="
			}
			found.Warnings = append(found.Warnings, outbox.Warning{Problem: problem, Mend: "nats consumer add " + name})
		}
	}
	return found, nil
}

// reachableStreams returns the names of the streams that may capture the subject. A placeholder
// may stand for several parts, so only the parts before it narrow the search.
func (p *Publisher) reachableStreams(ctx context.Context, js jetstream.JetStream) ([]string, error) {
	filter := p.subject.String()
	if p.subject.Derived() {
		fixed, _, _ := strings.Cut(filter, "{")
		filter = fixed[:strings.LastIndex(fixed, ".")+1] + ">"
	}
	var names []string
	err := p.ask(ctx, "$JS.API.STREAM.NAMES", func(ctx context.Context) error {
		list := js.StreamNames(ctx, jetstream.WithStreamListSubject(filter))
		for name := range list.Name() {
			names = append(names, name)
		}
		return list.Err()
	})
	if err != nil {
		return nil, err
	}
	return names, nil
}

// keepsMessages reports whether the stream keeps what is published to the subject. Its error
// continues the words "cannot tell".
func (p *Publisher) keepsMessages(ctx context.Context, js jetstream.JetStream, name string) (bool, error) {
	var stream jetstream.Stream
	err := p.ask(ctx, "$JS.API.STREAM.INFO."+name, func(ctx context.Context) (err error) {
		stream, err = js.Stream(ctx, name)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("whether stream %q keeps messages: %w", name, err)
	}
	info := stream.CachedInfo()
	if info.Config.Retention != jetstream.InterestPolicy {
		return true, nil
	}
	if info.State.Consumers == 0 || p.subject.Derived() {
		return info.State.Consumers > 0, nil
	}
	subject, kept := p.subject.String(), false
	err = p.ask(ctx, "$JS.API.CONSUMER.LIST."+name, func(ctx context.Context) error {
		list := stream.ListConsumers(ctx)
		for c := range list.Info() {
			kept = kept || takes(&c.Config, subject)
		}
		return list.Err()
	})
	if err != nil {
		return false, fmt.Errorf("whether a consumer of stream %q receives subject %q: %w", name, subject, err)
	}
	return kept, nil
}

// takes reports whether the consumer receives messages that are published to the subject.
func takes(c *jetstream.ConsumerConfig, subject string) bool {
	filters := filtersOf(c)
	return len(filters) == 0 || slices.ContainsFunc(filters, func(f string) bool { return covers(f, subject) })
}

// unknown returns the result of Check if JetStream did not answer a question. A user without
// the right to ask gets no error, only found.Unknown.
func unknown(found outbox.Checked, err error) (outbox.Checked, error) {
	if errors.Is(err, nats.ErrPermissionViolation) {
		found.Unknown = err.Error()
		return found, nil
	}
	return found, classify(fmt.Errorf("natsbroker: cannot tell %w", err), false)
}

// ask runs f, which sends a request to one of JetStream's subjects. A user without the right to
// publish there gets no answer. The server reports the violation separately, so ask listens for
// it.
func (p *Publisher) ask(ctx context.Context, subject string, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	defer p.link.addListener(func(denied string, err error) {
		if denied == subject || denied == "" { // empty: the connection has ended
			refuse(err)
		}
	})()
	var err error
	if !answer.Await(ctx, func() { err = f(ctx) }) || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
