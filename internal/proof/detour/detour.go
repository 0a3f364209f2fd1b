// Package detour lets `postrider prove` lead all connections of its relays through its proxy. A
// changed address would not do that: Kafka and NATS tell their clients further addresses, and
// certificates name the real host.
package detour

import (
	"context"
	"crypto/tls"
	"net"
)

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Dial is nil, except in a relay that `postrider prove` has started. That relay sets it before it
// creates any client.
var Dial Dialer

// Or returns Dial, or usual if there is no detour.
func Or(usual Dialer) Dialer {
	if Dial != nil {
		return Dial
	}
	return usual
}

// WithTLS returns Dial for clients that expect their dialer to begin TLS. cfg is nil without TLS.
// WithTLS returns nil if there is no detour.
func WithTLS(cfg *tls.Config) Dialer {
	if Dial == nil || cfg == nil {
		return Dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		named := cfg.Clone()
		if named.ServerName == "" {
			named.ServerName, _, _ = net.SplitHostPort(address) // Dial has accepted the address
		}
		secure := tls.Client(conn, named)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secure, nil
	}
}
