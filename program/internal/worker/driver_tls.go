package worker

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/connect/pgurl"
)

// driverTLS is what the parent knows of its driver, if it cannot pass that driver's TLS settings on.
type driverTLS string

const (
	driverHidden   driverTLS = "hidden"
	driverVerifies driverTLS = "verifies"
)

// modeParameter matches the parameters that can make TLS optional. A certificate's file alone chooses no mode.
var modeParameter = regexp.MustCompile(`(?i)[?&](ssl[-_]?(mode|accept|disabled)|ssl|tls|usessl)=`)

// checkDriverTLS refuses URLs with which the relay might log in to a server that the parent's driver refuses.
func (s start) checkDriverTLS(c *config.Config) error {
	if s.DriverTLS == "" || s.TLS != nil {
		return nil
	}
	if err := s.checkURL("the database URL", s.DatabaseURL, c.Database); err != nil {
		return err
	}
	direct, _ := s.Settings["direct_database"].(string)
	return s.checkURL("direct_database", direct, c.DirectDatabase)
}

// checkURL needs the URL as it was given, because d lacks parameters such as ssl=false.
func (s start) checkURL(name, given string, d config.Database) error {
	hosts := unprotectedHosts(d)
	if s.DriverTLS == driverHidden {
		hosts = slices.DeleteFunc(hosts, login.IsLocal)
	}
	if len(hosts) == 0 || modeParameter.MatchString(given) {
		return nil
	}
	verify, encrypt, optional := "sslmode=verify-full&sslrootcert=FILE", "sslmode=require", "sslmode=prefer"
	if d.Kind == config.MySQL {
		verify, encrypt, optional = "ssl-mode=VERIFY_IDENTITY&ssl-ca=FILE", "ssl-mode=REQUIRED", "ssl-mode=PREFERRED"
	}
	if s.DriverTLS == driverVerifies {
		return fmt.Errorf("the connections of `transaction` verify the database server, but the relay would not: add %s to %s, or %s to accept any certificate",
			verify, name, encrypt)
	}
	fix := s.TLSAdvice
	if fix == "" {
		fix = fmt.Sprintf("add %s to it, or %s if your driver verifies nothing", verify, optional)
	}
	return fmt.Errorf("`transaction` hides its driver's TLS settings, and %s has none, so the relay would log in to %s without verifying it: %s",
		name, hosts[0], fix)
}

// unprotectedHosts returns the hosts to which the relay would connect without TLS although nobody has chosen that,
// apart from modeParameter. A socket needs no TLS.
func unprotectedHosts(d config.Database) (hosts []string) {
	switch d.Kind {
	case config.MySQL:
		u, err := mysqlurl.Read(d.URL.Reveal())
		if err != nil || u.Net == "unix" || (u.TLS != nil && !u.AllowFallbackToPlaintext) {
			return nil
		}
		host, _, _ := net.SplitHostPort(u.Addr)
		return []string{host}
	case config.Postgres:
		c, err := pgconn.ParseConfig(d.URL.Reveal())
		if err != nil || pgurl.Level(c) > dburl.TLSOptional || os.Getenv("PGSSLMODE") != "" {
			return nil
		}
		hosts = append(hosts, c.Host)
		for _, fallback := range c.Fallbacks {
			hosts = append(hosts, fallback.Host)
		}
		return slices.AppendSeq(hosts, strings.FieldsFuncSeq(c.RuntimeParams[pgurl.HostAddress], func(r rune) bool { return r == ',' }))
	}
	return nil
}
