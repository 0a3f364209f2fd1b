package brokerurl

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/text/clean"
)

// Password returns a function that returns the password, or nil if the URL has neither a user
// nor a password. With password_file, the function reads the file each time, since the password
// may change. Password also reads the file at once, so mistakes are found at the start.
func (u *URL) Password() (func() (string, error), error) {
	file := u.Value(passwordFile)
	switch {
	case u.hasPassword && file != "":
		return nil, fmt.Errorf("the URL has both a password and %s=%s", passwordFile, file)
	case u.hasPassword:
		return func() (string, error) { return u.password, nil }, nil
	case file != "":
		get := func() (string, error) { return readPassword(file) }
		_, err := get()
		return get, err
	case u.User != "":
		// The text is not shown: people write a token or a password there.
		return nil, fmt.Errorf("the URL has a user and no password: write it after the user and a colon, or put it into a file and name that with %s=; a password without a user has the colon before it", passwordFile)
	}
	return nil, nil
}

// HasPassword reports whether the URL has a password or a password_file.
func (u *URL) HasPassword() bool { return u.hasPassword || u.Value(passwordFile) != "" }

// HasEmptyPassword reports whether nothing follows the colon after the URL's user.
func (u *URL) HasEmptyPassword() bool { return u.hasPassword && u.password == "" }

// readPassword returns the only line of a file, without blanks at its ends.
func readPassword(file string) (string, error) {
	data, err := clean.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("the URL's %s cannot be read: %w", passwordFile, err)
	}
	password, err := clean.Line(data)
	if err != nil {
		return "", fmt.Errorf("the URL's %s %w: %s", passwordFile, err, file)
	}
	return password, nil
}

// HasTLSParameters reports whether the URL has a parameter that concerns only TLS.
func (u *URL) HasTLSParameters() bool { return u.tlsParameters() != nil }

func (u *URL) tlsParameters() (names []string) {
	for _, name := range []string{caFile, certFile, keyFile, serverName} {
		if u.Value(name) != "" {
			names = append(names, name)
		}
	}
	return names
}

// HasCertificate reports whether the URL names a certificate for the client.
func (u *URL) HasCertificate() bool { return u.Value(certFile) != "" }

// TLSConfig returns the configuration for TLS, or nil if the connection does not use TLS. It
// reads the files at once, so mistakes are found at the start. The client's certificate is read
// again for each connection, since such files are replaced before they expire.
func (u *URL) TLSConfig() (*tls.Config, error) {
	if !u.TLS {
		var errs []error
		for _, name := range u.tlsParameters() {
			errs = append(errs, u.Wrong(name, "needs "+u.tlsBy))
		}
		return nil, errors.Join(errs...)
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: u.Value(serverName)}
	if ca := u.Value(caFile); ca != "" {
		pem, err := clean.ReadText(ca)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", caFile, err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return nil, u.Wrong(caFile, "has no certificate in it (PEM)")
		}
	}
	cert, key := u.Value(certFile), u.Value(keyFile)
	if (cert == "") != (key == "") {
		return nil, fmt.Errorf("the URL needs both %s= and %s=, or neither", certFile, keyFile)
	}
	if cert == "" {
		return cfg, nil
	}
	load := func() (*tls.Certificate, error) {
		certificate, certErr := clean.ReadText(cert)
		private, keyErr := clean.ReadText(key)
		if err := errors.Join(certErr, keyErr); err != nil {
			return nil, err
		}
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(private))
		return &pair, err
	}
	if _, err := load(); err != nil {
		return nil, fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
	}
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return load() }
	return cfg, nil
}
