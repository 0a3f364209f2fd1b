// Package pgurl handles the parameters of a PostgreSQL URL that pgx does not know: those of other
// libraries, and some of libpq's. Translate rewrites the URL for pgx, and Apply does the rest.
// CheckLogin checks the login that the URL chooses.
//
// A parameter is honored, or ignored if that cannot weaken security or change the server. pgx sends
// any other to the server, which refuses it unless it is a setting.
package pgurl

import (
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/connect/dburl"
)

// action is what becomes of a parameter. The zero value removes it.
type action struct {
	keep    bool
	rename  string         // gives its value to this parameter
	replace string         // a whole parameter
	atLeast dburl.TLSLevel // raises sslmode to this level
}

var (
	ignore  = action{}
	require = action{atLeast: dburl.TLSEncrypted}
	verify  = action{atLeast: dburl.TLSVerifyFull}
)

// nonValidatingFactory makes JDBC accept any certificate.
const nonValidatingFactory = "org.postgresql.ssl.NonValidatingFactory"

// actions is keyed by name=value, or by the name for all values. What it lacks is kept.
var actions = map[string]action{
	// libpq: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
	"keepalives":                ignore, // Go turns them on, and a relay watches its connections
	"keepalives_idle":           ignore,
	"keepalives_interval":       ignore,
	"keepalives_count":          ignore,
	"fallback_application_name": ignore,
	"load_balance_hosts":        ignore,
	"sslcompression":            ignore,
	"gssencmode=disable":        ignore,
	"gssencmode=prefer":         ignore, // the default
	"gssdelegation=0":           ignore,

	// node-postgres (pg-connection-string), postgres.js and asyncpg. For ssl=true, see levelOfSSLTrue.
	"uselibpqcompat":    ignore,
	"sslmode=no-verify": {replace: "sslmode=require"},
	"ssl=false":         ignore,
	"ssl=0":             ignore,
	"ssl=disable":       ignore,
	"ssl=allow":         ignore,
	"ssl=prefer":        ignore,
	"ssl=no-verify":     require,
	"ssl=require":       require,
	"ssl=verify-ca":     {atLeast: dburl.TLSVerifyCA},
	"ssl=verify-full":   verify,
	"ssl=1":             verify,

	// JDBC: https://jdbc.postgresql.org/documentation/use/#connection-parameters
	"ApplicationName":          ignore,
	"assumeMinServerVersion":   ignore,
	"currentSchema":            ignore,
	"defaultRowFetchSize":      ignore,
	"loginTimeout":             ignore,
	"prepareThreshold":         ignore,
	"reWriteBatchedInserts":    ignore,
	"socketTimeout":            ignore,
	"stringtype":               ignore,
	"tcpKeepAlive":             ignore,
	"gssEncMode=disable":       ignore,
	"gssEncMode=allow":         ignore,
	"gssEncMode=prefer":        ignore,
	"targetServerType=any":     ignore,
	"targetServerType=primary": {replace: "target_session_attrs=primary"},
	"targetServerType=master":  {replace: "target_session_attrs=primary"},
	"connectTimeout":           {rename: "connect_timeout"},
	"channelBinding":           {rename: "channel_binding"},

	"sslfactory=" + nonValidatingFactory: ignore,

	// Prisma
	"schema":                         ignore,
	"connection_limit":               ignore,
	"pool_timeout":                   ignore,
	"socket_timeout":                 ignore,
	"pgbouncer":                      ignore,
	"statement_cache_size":           ignore,
	"sslaccept=accept_invalid_certs": ignore,
	"sslaccept=strict":               verify,

	// SQLAlchemy with asyncpg
	"prepared_statement_cache_size": ignore,

	// Doctrine
	"serverVersion": ignore,
	"charset":       ignore,

	// Rails
	"pool":                ignore,
	"encoding":            ignore,
	"prepared_statements": ignore,
	"checkout_timeout":    ignore,
	"reaping_frequency":   ignore,

	dburl.TLSParameter: {keep: true, atLeast: dburl.TLSEncrypted},
}

var sslModes = map[dburl.TLSLevel]string{dburl.TLSEncrypted: "require", dburl.TLSVerifyCA: "verify-ca", dburl.TLSVerifyFull: "verify-full"}

// Translate replaces the parameters of other libraries. It leaves the rest of the URL exactly as it is.
func Translate(text string) string {
	base, query, _ := strings.Cut(text, "?")
	var kept []string
	values, _ := url.ParseQuery(query) // pgx reports what is malformed
	least := levelOfSSLTrue(values)
	for parameter := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		a := actionFor(name, value)
		if name == HostAddress && !namesHost(base, values) {
			a = action{rename: "host"} // as in libpq
		}
		least = max(least, a.atLeast)
		switch {
		case a.keep:
			kept = append(kept, parameter)
		case a.rename != "":
			kept = append(kept, a.rename+"="+value)
		case a.replace != "":
			kept = append(kept, a.replace)
		}
	}
	hasOwnMode := values.Get("sslmode")+values.Get("service")+os.Getenv("PGSERVICE") != ""
	if os.Getenv("PGSSLMODE") == "no-verify" && !hasOwnMode { // Heroku's advice for node-postgres
		kept = append(kept, "sslmode=require")
	}
	text = join(base, kept)
	if least == dburl.TLSOptional {
		return text
	}
	// The mode can also come from PGSSLMODE or a service file, and must not be lowered.
	if c, err := pgconn.ParseConfig(text); err == nil && Level(c) < least {
		return join(base, append(kept, "sslmode="+sslModes[least]))
	}
	return text
}

// levelOfSSLTrue returns what ssl=true asks for in JDBC and Node.js: everything, unless another parameter says how
// much (https://jdbc.postgresql.org/documentation/ssl/). pgx takes it for sslmode=require, even after a stricter mode.
func levelOfSSLTrue(values url.Values) dburl.TLSLevel {
	modes := values["sslmode"]
	switch {
	case !slices.Contains(values["ssl"], "true"):
		return dburl.TLSOptional
	case slices.Contains(modes, "verify-full"):
		return dburl.TLSVerifyFull
	case slices.Contains(modes, "verify-ca"):
		return dburl.TLSVerifyCA
	case len(modes) > 0, values.Get("sslfactory") == nonValidatingFactory, values.Get("sslaccept") == "accept_invalid_certs":
		return dburl.TLSOptional
	}
	return dburl.TLSVerifyFull
}

func actionFor(name, encoded string) action {
	if a, ok := actions[name]; ok {
		return a
	}
	value, err := url.QueryUnescape(encoded)
	if a, ok := actions[name+"="+value]; ok {
		return a
	}
	isEmpty := name == "" && encoded == ""
	if isEmpty || (err == nil && dburl.IsIgnorableWrapperParameter(name, value)) {
		return ignore
	}
	return action{keep: true}
}

// namesHost reports whether the URL has a host, or may get one from the environment.
func namesHost(base string, values url.Values) bool {
	_, rest, _ := strings.Cut(base, "://")
	authority, _, _ := strings.Cut(rest, "/")
	host := authority[strings.LastIndex(authority, "@")+1:]
	if host != "" && !strings.HasPrefix(host, ":") {
		return true
	}
	return values.Get("host")+values.Get("service")+os.Getenv("PGHOST")+os.Getenv("PGSERVICE") != ""
}

func join(base string, parameters []string) string {
	if len(parameters) == 0 {
		return base
	}
	return base + "?" + strings.Join(parameters, "&")
}
