package webhookbroker

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It reads the keys and connects, with TLS if the URL has it. It
// makes no request, because any request might have an effect.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found := outbox.Checked{Unknown: "whether the receiver accepts a message: postrider webhook test URL sends one"}
	if _, err := p.credentials(); err != nil {
		return found, outbox.Refused(fmt.Errorf("webhookbroker: %w", err))
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	conn, err := p.transport.DialContext(ctx, "tcp", p.url.Addrs[0])
	if err == nil {
		defer conn.Close()
		err = p.shakeHands(ctx, conn)
	}
	if err != nil {
		return found, fmt.Errorf("%s: %w", p.errorPrefix(p.path.shown.String()), classifyFault(ctx, err))
	}
	return found, nil
}

func (p *Publisher) shakeHands(ctx context.Context, conn net.Conn) error {
	if !p.url.TLS {
		return nil
	}
	cfg := p.cfg.TLS.Clone()
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(p.url.Addrs[0]) // it was dialled, so it is valid
	}
	return tls.Client(conn, cfg).HandshakeContext(ctx)
}
