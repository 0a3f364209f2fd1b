package webhookbroker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
)

// PublisherConfig configures a Publisher. A parameter in the URL overrides the corresponding field.
type PublisherConfig struct {
	// URL is the receiver's URL, as described in the package comment. Required.
	URL string
	// Secrets are the signing keys: shared secrets (whsec_…), or private Ed25519 keys (whsk_…).
	// Each request has one signature per key. Required, unless SecretFile or Unsigned is set.
	Secrets []string
	// SecretFile is a file with one key per line. It is read for each call of Publish.
	SecretFile string
	// Unsigned sends requests without a signature.
	Unsigned bool
	// Allow lists non-public addresses that may be called. The default is none.
	Allow []netip.Prefix
	// Timeout limits one request, including connecting and reading the response. Time spent waiting
	// because of MaxCalls does not count. The default is 15 seconds.
	Timeout time.Duration
	// MaxCalls is the maximum number of concurrent requests to one path. The default is 16.
	MaxCalls int
	// TLS is the configuration of TLS, and needs https://. The default trusts the system's certificates.
	TLS *tls.Config
	// Resolver looks up the host. The default is net.DefaultResolver.
	Resolver *net.Resolver
}

const (
	defaultTimeout  = 15 * time.Second // Standard Webhooks recommends 15 to 30 seconds
	defaultMaxCalls = 16
)

// Publisher sends messages to a webhook. It implements outbox.Publisher.
type Publisher struct {
	cfg       PublisherConfig
	url       *brokerurl.Webhook
	path      path
	keys      webhook.Source
	password  func() (string, error) // nil: there is no login
	transport *http.Transport
	endpoints endpoints
}

var (
	_ outbox.Publisher   = (*Publisher)(nil)
	_ outbox.CallLimiter = (*Publisher)(nil)
	_ outbox.Resolver    = (*Publisher)(nil)
	_ outbox.Reopener    = (*Publisher)(nil)
	_ outbox.Endpointer  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	u, err := cfg.readURL()
	if u == nil {
		return nil, fmt.Errorf("webhookbroker: publisher: %w", err)
	}
	cfg.Timeout, cfg.MaxCalls = cmp.Or(cfg.Timeout, defaultTimeout), cmp.Or(cfg.MaxCalls, defaultMaxCalls)
	p := &Publisher{
		cfg: cfg, url: u, transport: newTransport(&cfg),
		keys:      webhook.Source{Secrets: slices.Clone(cfg.Secrets), File: cfg.SecretFile, Signs: true, EndpointID: u.Value(paramEndpointID)},
		endpoints: endpoints{maxCalls: cfg.MaxCalls, known: map[string]*endpoint{}},
	}
	var errPath, errPassword error
	p.path, errPath = newPath(u.Path)
	p.password, errPassword = u.Password()
	if err := errors.Join(err, errPath, errPassword, p.useProxy(), p.allowRenegotiation(), p.checkSettings()); err != nil {
		return nil, fmt.Errorf("webhookbroker: publisher: %w", err)
	}
	return p, nil
}

func (p *Publisher) checkSettings() error {
	switch hasKeys := p.keys.File != "" || len(p.keys.Secrets) > 0; {
	case p.cfg.Timeout < 0 || p.cfg.MaxCalls < 0:
		return fmt.Errorf("timeout %v and max calls %d: neither may be negative", p.cfg.Timeout, p.cfg.MaxCalls)
	case p.cfg.Unsigned && hasKeys:
		return errors.New("signing keys are given, but signatures are disabled: remove one of the two")
	case !p.cfg.Unsigned && !hasKeys:
		return fmt.Errorf("a signing key is required: create one with %s, and add #%s=FILE to the URL, without a space before the #; or add #%s=false",
			webhook.NewSecretCommand, paramSecretFile, paramSigned)
	}
	_, err := p.credentials()
	return err
}

func newTransport(cfg *PublisherConfig) *http.Transport {
	// The transport goes on dialling after a request has ended, so the dialer has its own limit.
	dialer := &net.Dialer{Timeout: cfg.Timeout, Resolver: cfg.Resolver, Control: guard(slices.Clone(cfg.Allow)).control}
	return &http.Transport{
		DialContext: dialer.DialContext, TLSClientConfig: cfg.TLS.Clone(), TLSHandshakeTimeout: cfg.Timeout,
		ForceAttemptHTTP2: true, DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost: max(cfg.MaxCalls, 100), IdleConnTimeout: 50 * time.Second, // load balancers often wait for 60
		// Without pings, HTTP/2 would go on using a connection whose other end is gone.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second},
	}
}

// Publish implements outbox.Publisher. It makes one request for each message.
//
// Messages of one call with the same key and path are sent in order, each after the response to the
// previous one. If one of them must be retried, the later ones are not sent, and get errors of the
// same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	c := &call{Publisher: p, results: make([]outbox.Result, len(msgs))}
	var err error
	if c.credentials, err = p.credentials(); err != nil {
		for i := range c.results {
			c.results[i].Err = outbox.Unsent(outbox.Refused(fmt.Errorf("webhookbroker: %w", err)))
		}
		return c.results
	}
	items := make([]item, 0, len(msgs))
	for i := range msgs {
		it := item{index: i, message: &msgs[i]}
		if it.path, it.shown, err = p.path.of(it.message); err != nil {
			c.results[i].Err = outbox.Unsent(outbox.Permanent(fmt.Errorf("webhookbroker: %w", err)))
			continue
		}
		items = append(items, it)
	}
	waves.InOrder(c.results, items, p.errorPrefix, func(wave []item) { c.send(ctx, wave) })
	return c.results
}

func (p *Publisher) errorPrefix(shownPath string) string {
	return "webhookbroker: " + p.url.Origin + shownPath
}

// Destination implements outbox.Resolver. It returns the message's path, or an empty string if all
// messages go to one path.
func (p *Publisher) Destination(m *outbox.Message) string {
	return p.path.shown.Destination(encoded(m))
}

// CallLimits implements outbox.CallLimiter. It returns MaxCalls and Timeout. The route's concurrency
// has no effect on a webhook.
func (p *Publisher) CallLimits(int) (calls int, timeout time.Duration) {
	return p.cfg.MaxCalls, p.cfg.Timeout
}

// Reopen implements outbox.Reopener. After a 410 response, a path is stopped: its messages fail
// without a request. Reopen resumes the path of m. A new Publisher starts with no stopped paths.
func (p *Publisher) Reopen(m *outbox.Message) {
	if path, _, err := p.path.of(m); err == nil {
		p.endpoints.reopen(path)
	}
}

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "webhook", Destination: p.path.shown.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return brokerurl.Shown(p.cfg.URL) }

// OmitsQuery reports whether the URL has a query, which RouteTo leaves out. Applications do not need it.
func (p *Publisher) OmitsQuery() bool {
	address, _, _ := strings.Cut(p.cfg.URL, "#")
	return strings.Contains(address, "?")
}

// Close closes the connections that are not in use. It always returns nil.
func (p *Publisher) Close() error {
	p.transport.CloseIdleConnections()
	return nil
}

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It reads the keys and connects as Publish does: through the proxy
// and with TLS, if the URL has them. It makes no request, because any request might have an effect.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found := outbox.Checked{Unknown: "whether the receiver accepts a message: postrider webhook test URL sends one"}
	if _, err := p.credentials(); err != nil {
		return found, outbox.Refused(fmt.Errorf("webhookbroker: %w", err))
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	var tls12 atomic.Bool
	err := p.connect(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		TLSHandshakeDone: func(state tls.ConnectionState, _ error) { tls12.Store(state.Version == tls.VersionTLS12) },
	}))
	if err != nil {
		return found, fmt.Errorf("%s: %w", p.errorPrefix(p.path.shown.String()), classifyFault(ctx, err))
	}
	if tls12.Load() && p.url.HasCertificate() && p.transport.TLSClientConfig.Renegotiation == tls.RenegotiateNever {
		found.Unknown += "; it also shows whether this server of TLS 1.2 needs " + paramRenegotiate + "=true"
	}
	return found, nil
}

// connect opens a new connection, and closes it.
func (p *Publisher) connect(ctx context.Context) error {
	scheme, _, _ := strings.Cut(p.url.Origin, ":")
	conn, err := p.transport.NewClientConn(ctx, scheme, p.url.Addrs[0])
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err
}
