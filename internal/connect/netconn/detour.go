package netconn

import (
	"context"
	"crypto/tls"
	"net"
)

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Detour lets `postrider prove` lead all connections of its relays through its proxy. A changed address
// would not do that: Kafka and NATS tell their clients further addresses, and certificates name the
// real host.
//
// It is nil, except in a relay that `postrider prove` has started. That relay sets it before it creates
// any client.
var Detour Dialer

// DetourOr returns Detour, or usual if there is no detour.
func DetourOr(usual Dialer) Dialer {
	if Detour != nil {
		return Detour
	}
	return usual
}

// DetourWithTLS returns Detour for clients that expect their dialer to begin TLS. cfg is nil without TLS.
// DetourWithTLS returns nil if there is no detour.
func DetourWithTLS(cfg *tls.Config) Dialer {
	if Detour == nil || cfg == nil {
		return Detour
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := Detour(ctx, network, address)
		if err != nil {
			return nil, err
		}
		named := cfg.Clone()
		if named.ServerName == "" {
			named.ServerName, _, _ = net.SplitHostPort(address) // Detour has accepted the address
		}
		secure := tls.Client(conn, named)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secure, nil
	}
}
