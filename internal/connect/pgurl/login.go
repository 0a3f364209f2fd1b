package pgurl

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/connect/login"
)

// CheckLogin returns an error if a login cannot work with these settings, or would expose its token.
func CheckLogin(kind string, c *pgconn.Config) error {
	if kind != login.RDS && kind != login.Entra {
		return login.CheckKind(kind)
	}
	for _, h := range hosts(c) {
		local := login.IsLocal(h.Host) && !hasAddresses(c)
		if h.TLSConfig == nil && !local {
			return fmt.Errorf("%s=%s needs TLS: add sslmode=verify-full, and perhaps sslrootcert=FILE", login.Parameter, kind)
		}
		if kind == login.RDS && (h.Host != c.Host || h.Port != c.Port || strings.HasPrefix(h.Host, "/")) {
			return errors.New(login.Parameter + "=" + login.RDS + " needs one host, because a token is valid for one: use the cluster's endpoint")
		}
	}
	return nil
}

// CheckForeignLogin is for a URL that somebody other than the operator may have written. Such a URL must
// not run a command. Nor may it send a token to a host that could use it on other servers. A token
// of RDS is valid only on its own host.
func CheckForeignLogin(kind string, c *pgconn.Config) error {
	if kind == login.Command {
		return errors.New("must not have " + login.Parameter + "=" + login.Command)
	}
	if kind == login.Entra && hasAddresses(c) {
		return errors.New("must not have both " + login.Parameter + "=" + login.Entra + " and " + HostAddress)
	}
	for _, h := range hosts(c) {
		if _, azure := login.EntraScope(h.Host); kind == login.Entra && !azure {
			return errors.New("may have " + login.Parameter + "=" + login.Entra + " only with a host of Azure, such as NAME.postgres.database.azure.com")
		}
	}
	return nil
}

// hasAddresses reports whether a host's name may not tell where the connection goes.
func hasAddresses(c *pgconn.Config) bool { return c.RuntimeParams[HostAddress] != "" }
