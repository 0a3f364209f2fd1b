// Package pgurl checks the login that the URL of a PostgreSQL database chooses.
package pgurl

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/login"
)

// Parameter is the parameter of a PostgreSQL URL that chooses the login. Its values follow.
const (
	Parameter = "login"

	RDS     = "rds-iam"
	Entra   = "azure-entra"
	Command = "command"
)

// CommandVariable holds the command of the login Command. No URL and no settings file can name a
// command: others may write a fleet's URLs, and the program reads ./postrider.yaml in any folder.
const CommandVariable = "POSTRIDER_PASSWORD_COMMAND"

// Check returns an error if a login cannot work with these settings, or would expose its token.
func Check(kind string, c *pgconn.Config) error {
	switch kind {
	case "", Command:
		return nil
	case RDS, Entra:
	default:
		return fmt.Errorf("%s must be %s, %s or %s", Parameter, RDS, Entra, Command)
	}
	for _, h := range hosts(c) {
		if h.TLSConfig == nil && !login.IsLocal(h.Host) {
			return fmt.Errorf("%s=%s needs TLS: add sslmode=verify-full, and perhaps sslrootcert=FILE", Parameter, kind)
		}
		if kind == RDS && (h.Host != c.Host || h.Port != c.Port || strings.HasPrefix(h.Host, "/")) {
			return errors.New(Parameter + "=" + RDS + " needs one host, because a token is valid for one: use the cluster's endpoint")
		}
	}
	return nil
}

// CheckForeign is for a URL that somebody other than the operator may have written. Such a URL must
// not run a command. Nor may it send a token to a host that could use it on other servers. A token
// of RDS is valid only on its own host.
func CheckForeign(kind string, c *pgconn.Config) error {
	if kind == Command {
		return errors.New("may not have " + Parameter + "=" + Command)
	}
	for _, h := range hosts(c) {
		if _, azure := EntraScope(h.Host); kind == Entra && !azure {
			return errors.New("may have " + Parameter + "=" + Entra + " only with a host of Azure, such as NAME.postgres.database.azure.com")
		}
	}
	return nil
}

func hosts(c *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

// EntraScope returns the scope of tokens for a host. A host outside of Azure's domains gets that of
// the public cloud.
func EntraScope(host string) (scope string, azure bool) {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	for _, domain := range []string{"usgovcloudapi.net", "chinacloudapi.cn"} {
		if strings.HasSuffix(host, ".postgres.database."+domain) {
			return "https://ossrdbms-aad.database." + domain + "/.default", true
		}
	}
	return "https://ossrdbms-aad.database.windows.net/.default", strings.HasSuffix(host, ".postgres.database.azure.com")
}
