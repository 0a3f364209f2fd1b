package mysqlurl

import (
	"net/url"
	"regexp"
	"strings"
)

var (
	// goDSN recognizes a DSN of go-sql-driver/mysql, which may still be invalid.
	goDSN = regexp.MustCompile(`(^|@|//)(tcp[46]?|unix)\([^@]*\)/|^[^/]*@/`)
	// dsnParts splits it. mysql.ParseDSN would also interpret the parameters, and quote them in errors.
	dsnParts = regexp.MustCompile(`^([\w:+-]+://)?(?:(.*)@)?(?:(tcp[46]?|unix)\(([^@]*)\))?(/[^?@]*)(?:\?(.*))?$`)
)

// FromDSN rewrites user:password@tcp(host)/name as a URL. It returns any other text unchanged.
func FromDSN(text string) string {
	parts := dsnParts.FindStringSubmatch(text)
	if parts == nil || !Is(text) || !goDSN.MatchString(text) {
		return text
	}
	prefix, account, network, address, path, query := parts[1], parts[2], parts[3], parts[4], parts[5], parts[6]
	if prefix == "" { // after mysql://, as golang-migrate writes it, the account is already encoded
		user, password, hasPassword := strings.Cut(account, ":")
		if account = url.User(user).String(); hasPassword {
			account = url.UserPassword(user, password).String()
		}
	}
	if network == "unix" {
		address, query = "", strings.TrimSuffix("socket="+url.QueryEscape(address)+"&"+query, "&")
	} else if address == "" {
		address = "127.0.0.1"
	}
	return strings.TrimSuffix("mysql://"+account+"@"+address+path+"?"+query, "?")
}
