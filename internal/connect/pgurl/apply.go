package pgurl

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/connect/dburl"
)

// HostAddress is libpq's parameter for the IP address of each host. The host's name then serves only
// to verify the certificate and to find the password.
const HostAddress = "hostaddr"

// tlsVersions has the values of ssl_min_protocol_version and ssl_max_protocol_version, in lowercase.
var tlsVersions = map[string]uint16{
	"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// Apply honors the parameters that pgx has left in c.RuntimeParams, and removes them. Call it right
// after parsing. The error says how to fix the parameter, and quotes no value.
func Apply(c *pgconn.Config) error {
	if err := applyAddresses(c); err != nil {
		return err
	}
	lowest, err := tlsVersion(c, "ssl_min_protocol_version")
	if err != nil {
		return err
	}
	highest, err := tlsVersion(c, "ssl_max_protocol_version")
	if err != nil {
		return err
	}
	lowest = max(lowest, tls.VersionTLS12) // the default of Go and of libpq
	if highest != 0 && highest < lowest {
		return errors.New("raise ssl_max_protocol_version: it must be at least TLSv1.2, and at least ssl_min_protocol_version")
	}
	name := take(c, dburl.TLSParameter)
	settings, registered := dburl.LookupTLS(name)
	if name != "" && !registered {
		return errors.New("remove " + dburl.TLSParameter)
	}
	for _, h := range hosts(c) {
		if h.TLSConfig == nil {
			continue
		}
		// pgx finds the client's certificate by this pointer, so it must stay the same.
		h.TLSConfig.MinVersion, h.TLSConfig.MaxVersion = lowest, highest
		settings.Apply(h.TLSConfig, h.Host)
	}
	return nil
}

func tlsVersion(c *pgconn.Config, parameter string) (uint16, error) {
	version, ok := tlsVersions[strings.ToLower(take(c, parameter))]
	if !ok {
		return 0, fmt.Errorf("write %s=TLSv1.2 or TLSv1.3", parameter)
	}
	return version, nil
}

// applyAddresses replaces the lookup of each host that has an address.
func applyAddresses(c *pgconn.Config) error {
	list := take(c, HostAddress)
	if list == "" {
		return nil
	}
	var names []string
	for _, h := range hosts(c) {
		if !slices.Contains(names, h.Host) { // sslmode=prefer lists each host twice
			names = append(names, h.Host)
		}
	}
	addresses := strings.Split(list, ",")
	if len(addresses) != len(names) {
		return errors.New("give " + HostAddress + " one address for each host, and each host a name of its own")
	}
	addressOf := map[string]string{}
	for i, address := range addresses {
		if address == "" {
			continue
		}
		if _, err := netip.ParseAddr(address); err != nil {
			return errors.New("give " + HostAddress + " numeric IP addresses, and write names as the host")
		}
		if isSocket(names[i]) {
			return errors.New("remove " + HostAddress + ", or replace the socket's folder by the server's name")
		}
		addressOf[names[i]] = address
	}
	lookUp := c.LookupFunc
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		if address, ok := addressOf[host]; ok {
			return []string{address}, nil
		}
		return lookUp(ctx, host)
	}
	return nil
}

// Level returns the lowest protection of any host. A socket needs none, so it counts as the highest.
func Level(c *pgconn.Config) dburl.TLSLevel {
	level := dburl.TLSVerifyFull
	for _, h := range hosts(c) {
		if !isSocket(h.Host) {
			level = min(level, dburl.TLSLevelOf(h.TLSConfig))
		}
	}
	return level
}

func take(c *pgconn.Config, parameter string) string {
	value := c.RuntimeParams[parameter]
	delete(c.RuntimeParams, parameter)
	return value
}

func hosts(c *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

func isSocket(host string) bool {
	network, _ := pgconn.NetworkAddress(host, 0)
	return network == "unix"
}
