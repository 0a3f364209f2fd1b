package login

import (
	"net"
	"strings"
)

// IsLocal reports whether a host or socket is on this machine, so that a token needs no TLS.
func IsLocal(host string) bool {
	return host == "localhost" || strings.HasPrefix(host, "/") || net.ParseIP(host).IsLoopback()
}
