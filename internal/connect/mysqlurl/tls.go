package mysqlurl

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/connect/dburl"
)

// mode is a value of ssl-mode. A higher one is safer.
type mode int

const (
	unset mode = iota
	disabled
	preferred
	required
	verifyCA
	verifyIdentity
)

// modes has the plain names and values of the parameters that choose a mode.
var modes = map[string]map[string]mode{
	"sslmode": {
		"disabled": disabled, "disable": disabled, "preferred": preferred, "prefer": preferred, "required": required, "require": required,
		"trust": required, "verifyca": verifyCA, "verifyidentity": verifyIdentity, "verifyfull": verifyIdentity,
	},
	// Go's driver
	"tls": {"false": disabled, "preferred": preferred, "skipverify": required, "true": verifyIdentity},
	// Prisma
	"sslaccept": {"acceptinvalidcerts": required, "strict": verifyIdentity},
	// mysql2
	"ssl": {"false": disabled, `{"rejectunauthorized":false}`: required, `{"rejectunauthorized":true}`: verifyIdentity, "true": verifyIdentity},
	// JDBC
	"usessl":                  {"false": disabled, "true": required},
	"requiressl":              {"false": unset, "true": required},
	"verifyservercertificate": {"false": unset, "true": verifyCA},
	// SQLAlchemy
	"ssldisabled":       {"false": unset, "true": disabled},
	"sslverifycert":     {"false": unset, "true": verifyCA},
	"sslverifyidentity": {"false": required, "true": verifyIdentity},
	"sslcheckhostname":  {"false": required, "true": verifyIdentity},
}

// security collects the parameters about TLS. If they disagree, the safest mode wins.
type security struct {
	mode          mode
	byName        map[string]mode // what each parameter has chosen, by its plain name
	mariaDBDriver bool
	ca, cert, key string // paths
	prisma        bool   // cert is spelled as Prisma spells the file with the CA
	registered    *dburl.TLSSettings
}

func (s *security) parameter(name, value string) (known bool, _ error) {
	switch key := plain(name); key {
	case "sslca", "sslrootcert":
		s.ca = value
	case "sslcert":
		s.cert, s.prisma = value, name == key
	case "sslkey":
		s.key = value
	case plain(dburl.TLSParameter):
		settings, ok := dburl.LookupTLS(value)
		if !ok {
			return false, nil
		}
		s.registered = &settings
	default:
		if modes[key] == nil {
			return false, nil
		}
		m, ok := modes[key][plain(value)]
		if !ok {
			return true, wrongValue(name, "write ssl-mode= and one of DISABLED, PREFERRED, REQUIRED, VERIFY_CA and VERIFY_IDENTITY")
		}
		s.mode, s.byName[key] = max(s.mode, m), m
	}
	if value == "" {
		return true, wrongValue(name, "give the path of a PEM file")
	}
	return true, nil
}

// apply reads the certificates, and sets up TLS.
func (s security) apply(c *mysql.Config, host string) error {
	if s.prisma && s.key == "" && s.ca == "" {
		s.ca, s.cert = s.cert, ""
	}
	// Unlike MySQL's JDBC driver: https://mariadb.com/kb/en/using-tls-ssl-with-mariadb-java-connector/
	if s.mariaDBDriver && s.byName["usessl"] == required && s.byName["sslmode"] == unset {
		s.mode = verifyIdentity
	}
	if s.mode == unset && s.ca != "" {
		s.mode = verifyIdentity
	}
	if s.registered != nil {
		s.mode = max(s.mode, required)
	}
	switch {
	case s.mode == verifyCA && s.ca == "": // a public CA signs for everybody
		s.mode = verifyIdentity
	case s.mode == disabled, s.mode == unset && c.Net == "unix":
		return nil
	case s.ca != "":
		s.mode = max(s.mode, verifyCA)
	}
	c.TLS = &tls.Config{ServerName: host, InsecureSkipVerify: s.mode < verifyIdentity}
	c.AllowFallbackToPlaintext = s.mode < required
	if s.ca != "" {
		pem, err := readFile("ssl-ca", s.ca)
		if err != nil {
			return err
		}
		if c.TLS.RootCAs = x509.NewCertPool(); !c.TLS.RootCAs.AppendCertsFromPEM(pem) {
			return &Error{"names a file in ssl-ca that has no certificate", "give the CA's certificate as a PEM file"}
		}
	}
	if s.mode == verifyCA {
		c.TLS.VerifyConnection = dburl.TLSVerifier(c.TLS.RootCAs, "")
	}
	if s.cert != "" || s.key != "" {
		pair, err := tls.LoadX509KeyPair(s.cert, s.key)
		if err != nil {
			return &Error{"has a client certificate that cannot be used", "give ssl-cert and ssl-key: two readable PEM files that belong together"}
		}
		c.TLS.Certificates = []tls.Certificate{pair}
	}
	if s.registered != nil {
		s.registered.Apply(c.TLS, host)
	}
	return nil
}
