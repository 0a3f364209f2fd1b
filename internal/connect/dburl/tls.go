// Package dburl has what the URLs of PostgreSQL and MySQL share: how well TLS protects a connection, TLS
// settings that come from memory instead of files, and the parameters of the AWS Advanced JDBC Wrapper.
package dburl

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"sync"
)

// TLSLevel says how well a connection is protected. A higher level includes the lower ones.
type TLSLevel int

// The levels, with the names of libpq's sslmode.
const (
	TLSOptional   TLSLevel = iota // disable, allow, prefer: the connection may be in plain text
	TLSEncrypted                  // require: any certificate is accepted
	TLSVerifyCA                   // verify-ca: the certificate is from a trusted CA
	TLSVerifyFull                 // verify-full: it also has the host's name
)

// TLSLevelOf returns the level of a configuration that a driver's URL has produced. c may be nil.
func TLSLevelOf(c *tls.Config) TLSLevel {
	switch {
	case c == nil:
		return TLSOptional
	case !c.InsecureSkipVerify:
		return TLSVerifyFull
	case c.VerifyPeerCertificate != nil, c.VerifyConnection != nil:
		return TLSVerifyCA
	}
	return TLSEncrypted
}

// TLSParameter is the URL parameter that names registered TLSSettings. It makes TLS mandatory. The URL
// can only hold paths, and a client's key must not be written to a file for that.
const TLSParameter = "postrider_tls"

// SkipAdvice says how to connect without verifying the server. parameter does that in the URL's dialect.
func SkipAdvice(url, parameter string) string {
	if strings.Contains(url, TLSParameter+"=") { // only a Node.js worker has such settings
		return "To accept any certificate, give work the option ssl: { rejectUnauthorized: false }, and a databaseUrl without TLS parameters"
	}
	return "To accept any certificate, replace the URL's TLS parameters by " + parameter
}

// TLSSettings add to what a URL says about TLS. Zero fields change nothing.
type TLSSettings struct {
	Level       TLSLevel
	Roots       *x509.CertPool
	PublicRoots *x509.CertPool // instead of the system's, if neither Roots nor the URL has any
	Certificate *tls.Certificate
	ServerName  string // instead of the host, for SNI and verification
	MinVersion  uint16
}

var registered sync.Map // from a name to TLSSettings

// RegisterTLS returns a value for TLSParameter. It is valid in this process, until its end.
func RegisterTLS(s TLSSettings) string {
	name := rand.Text()
	registered.Store(name, s)
	return name
}

// LookupTLS returns the TLSSettings that were registered under the name.
func LookupTLS(name string) (TLSSettings, bool) {
	value, _ := registered.Load(name)
	s, ok := value.(TLSSettings)
	return s, ok
}

// Apply changes the configuration of connections to a host. It never lowers their level.
func (s TLSSettings) Apply(c *tls.Config, host string) {
	level := max(s.Level, TLSLevelOf(c))
	c.ServerName = cmp.Or(s.ServerName, c.ServerName)
	c.RootCAs = cmp.Or(s.Roots, c.RootCAs)
	if c.RootCAs == nil && level >= TLSVerifyCA { // a public CA signs for everybody
		c.RootCAs, level = s.PublicRoots, TLSVerifyFull
	}
	c.MinVersion = max(s.MinVersion, c.MinVersion)
	if s.Certificate != nil {
		c.Certificates = []tls.Certificate{*s.Certificate}
	}
	if level < TLSVerifyCA {
		return
	}
	name := ""
	if level == TLSVerifyFull {
		name = cmp.Or(s.ServerName, host)
	}
	c.InsecureSkipVerify = true // VerifyConnection does it instead
	c.VerifyPeerCertificate = nil
	c.VerifyConnection = TLSVerifier(c.RootCAs, name)
}

// TLSVerifier returns a function for tls.Config.VerifyConnection. It checks that one of the roots has
// signed the server's certificate and, unless name is empty, that the certificate has this name.
//
// Unlike crypto/tls, it takes the common name if a certificate has no DNS names. So do libpq and
// Node.js (checkServerIdentity in lib/tls.js), and PostgreSQL's manual creates such certificates.
func TLSVerifier(roots *x509.CertPool, name string) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		chain := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, certificate := range state.PeerCertificates[1:] {
			chain.Intermediates.AddCert(certificate)
		}
		leaf := state.PeerCertificates[0]
		_, err := leaf.Verify(chain)
		if err == nil && name != "" {
			err = verifyName(*leaf, name)
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}

func verifyName(leaf x509.Certificate, name string) error {
	if len(leaf.DNSNames) == 0 && net.ParseIP(name) == nil {
		leaf.DNSNames = []string{leaf.Subject.CommonName}
	}
	return leaf.VerifyHostname(name)
}
