// Package netconn has what connections to brokers and databases share. It interprets errors of the
// network, of name servers and of TLS, but not those of the server. It also has the dialer of
// `postrider prove`.
package netconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
)

// NoPassword is the error of a connection that has no password for the login.
type NoPassword struct{ Err error }

func (e *NoPassword) Error() string { return "there is no password to log in with: " + e.Err.Error() }

// Unwrap returns the reason.
func (e *NoPassword) Unwrap() error { return e.Err }

// IsSetting reports whether somebody must correct something, since waiting does not help.
// Examples: one side does not trust the other's certificate or does not speak TLS, the host's
// name does not exist, or the password cannot be read.
func IsSetting(err error) bool {
	_, password := errors.AsType[*NoPassword](err)
	return password || isTrust(err) || isNoSuchHost(err)
}

// IsTimeout reports whether an answer did not come in time. It returns false if a name server
// did not answer: that says nothing about the broker or a message.
func IsTimeout(err error) bool {
	if isLookUp(err) {
		return false
	}
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout() || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// IsUnconnected reports whether there was no connection, so that nothing was sent.
func IsUnconnected(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	return ok && dial.Op == "dial" || isLookUp(err) || IsSetting(err)
}

func isTrust(err error) bool {
	_, verification := errors.AsType[*tls.CertificateVerificationError](err)
	_, authority := errors.AsType[x509.UnknownAuthorityError](err)
	_, name := errors.AsType[x509.HostnameError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	alert, ok := errors.AsType[*net.OpError](err)
	return verification || authority || name || invalid || noTLS ||
		ok && alert.Op == "remote error" // crypto/tls uses this name for an alert of the other side
}

// isNoSuchHost reports whether a name server says that the name does not exist. Most likely it
// is misspelled.
func isNoSuchHost(err error) bool {
	lookUp, ok := errors.AsType[*net.DNSError](err)
	return ok && lookUp.IsNotFound && !lookUp.IsTimeout && !lookUp.IsTemporary
}

func isLookUp(err error) bool {
	_, ok := errors.AsType[*net.DNSError](err)
	return ok
}
