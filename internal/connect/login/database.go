package login

import (
	"fmt"
	"net"
	"strings"
)

// Parameter is the parameter of a database's URL that chooses the login. Its values follow.
const (
	Parameter = "login"

	RDS     = "rds-iam"
	Entra   = "azure-entra"
	Command = "command"
)

// CommandVariable holds the command of the login Command. No URL and no settings file can name a
// command: others may write a fleet's URLs, and the program reads ./postrider.yaml in any folder.
const CommandVariable = "POSTRIDER_PASSWORD_COMMAND"

// CheckKind returns an error if Parameter has an unknown value.
func CheckKind(kind string) error {
	switch kind {
	case "", RDS, Entra, Command:
		return nil
	}
	return fmt.Errorf("%s must be %s, %s or %s", Parameter, RDS, Entra, Command)
}

// EntraScope returns the scope of tokens for a host. A host outside of Azure's domains gets that of
// the public cloud.
func EntraScope(host string) (scope string, azure bool) {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	for _, domain := range []string{"usgovcloudapi.net", "chinacloudapi.cn"} {
		if strings.HasSuffix(host, ".postgres.database."+domain) || strings.HasSuffix(host, ".mysql.database."+domain) {
			return "https://ossrdbms-aad.database." + domain + "/.default", true
		}
	}
	return "https://ossrdbms-aad.database.windows.net/.default", strings.HasSuffix(host, ".postgres.database.azure.com") || strings.HasSuffix(host, ".mysql.database.azure.com")
}

// IsLocal reports whether a host or socket is on this machine, so that a token needs no TLS.
func IsLocal(host string) bool {
	return host == "localhost" || strings.HasPrefix(host, "/") || net.ParseIP(host).IsLoopback()
}
