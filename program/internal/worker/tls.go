package worker

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/dburl"
)

// tlsOptions are the parent's TLS settings. Certificates and the key are PEM text.
type tlsOptions struct {
	Verify     string `json:"verify"`
	CA         string `json:"ca"`
	PublicCA   bool   `json:"public_ca"` // CA is the runtime's default list
	Cert       string `json:"cert"`
	Key        string `json:"key"`
	ServerName string `json:"server_name"`
	MinVersion string `json:"min_version"`
}

var (
	tlsLevels   = map[string]dburl.TLSLevel{"none": dburl.TLSEncrypted, "ca": dburl.TLSVerifyCA, "full": dburl.TLSVerifyFull}
	tlsVersions = map[string]uint16{"": 0, "TLSv1": 0, "TLSv1.1": 0, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

	// These match the parameters that name a file, in the spellings for PostgreSQL and MySQL.
	caParameter  = regexp.MustCompile(`(?i)[?&]ssl[-_]?(ca|root[-_]?cert)=`)
	keyParameter = regexp.MustCompile(`(?i)[?&]ssl[-_]?key=`)
)

// secure applies the parent's TLS settings.
func (s start) secure(c *config.Config) error {
	if s.TLS == nil || c.Database.Kind == config.SQLite {
		return nil
	}
	settings, err := s.TLS.settings()
	if err != nil {
		return fmt.Errorf("TLS configuration: %w", err)
	}
	if c.Database, err = withTLS(c.Database, settings); err != nil {
		return err
	}
	if c.DirectDatabase.Kind != "" {
		settings.ServerName = "" // that is the pooler's
		c.DirectDatabase, err = withTLS(c.DirectDatabase, settings)
	}
	return err
}

// settings validates the options. Its errors quote none of them.
func (o tlsOptions) settings() (dburl.TLSSettings, error) {
	s := dburl.TLSSettings{ServerName: o.ServerName}
	var ok bool
	if s.Level, ok = tlsLevels[o.Verify]; !ok {
		return s, errors.New("verify must be none, ca or full")
	}
	if s.MinVersion, ok = tlsVersions[o.MinVersion]; !ok {
		return s, errors.New("the minimum version must be TLSv1.2 or TLSv1.3")
	}
	if o.PublicCA {
		system, _ := x509.SystemCertPool() // a machine may have none
		s.PublicRoots = cmp.Or(system, x509.NewCertPool())
		s.PublicRoots.AppendCertsFromPEM([]byte(o.CA))
	} else if o.CA != "" {
		s.Roots = x509.NewCertPool()
		if !s.Roots.AppendCertsFromPEM([]byte(o.CA)) {
			return s, errors.New("ca has no certificate; give the content of a PEM file, not its path")
		}
	}
	if o.Cert != "" || o.Key != "" {
		pair, err := tls.X509KeyPair([]byte(o.Cert), []byte(o.Key))
		if err != nil {
			return s, errors.New("cert and key cannot be used; give the contents of two PEM files that belong together")
		}
		s.Certificate = &pair
	}
	return s, nil
}

// withTLS returns the database with the settings. Files that the URL names take precedence, because
// the relay may have another role than the application, with a certificate of its own.
func withTLS(d config.Database, settings dburl.TLSSettings) (config.Database, error) {
	url := d.URL.Reveal()
	if caParameter.MatchString(url) {
		settings.Roots = nil
	}
	if keyParameter.MatchString(url) {
		settings.Certificate = nil
	}
	separator := "?"
	if strings.Contains(url, "?") {
		separator = "&"
	}
	return config.ParseDatabase(url + separator + dburl.TLSParameter + "=" + dburl.RegisterTLS(settings))
}
