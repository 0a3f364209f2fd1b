// Package mysqlurl reads the URL of a MySQL or MariaDB database. It takes the spellings of MySQL's
// own clients, JDBC, Prisma, mysql2, Rails, Doctrine, SQLAlchemy and Go's driver, so that
// an application's URL works unchanged.
package mysqlurl

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/text/clean"
)

// Form shows people how to write a URL.
const Form = "mysql://user@host:3306/name"

// PasswordVariable holds the password if the URL gives none.
const PasswordVariable = "MYSQL_PWD"

// Error says what is wrong with a URL, and how to mend it. It contains no password.
type Error struct{ What, Mend string }

func (e *Error) Error() string { return "the database's URL " + e.What + ": " + e.Mend }

// errBroken quotes nothing. If the URL is split at the wrong place, any part may contain the password.
var errBroken = &Error{"is not a valid MySQL URL", "write " + Form + ", encode special characters in user and password " +
	"(@ is %40, / is %2F, : is %3A, # is %23, ? is %3F, % is %25), or leave the password to " + PasswordVariable + " or password_file=FILE"}

var scheme = regexp.MustCompile(`(?i)^(jdbc:(aws-wrapper:)?)?(mysql[2i]?|pdo-mysql|mariadb|trilogy)(\+\w+)?:`)

// mariaDBDriver matches the URLs of MariaDB's JDBC driver.
var mariaDBDriver = regexp.MustCompile(`(?i)^jdbc:(aws-wrapper:)?mariadb:`)

// Is reports whether the text is meant for MySQL. It may still be wrong.
func Is(text string) bool {
	return scheme.MatchString(text) || goDSN.MatchString(text) && !strings.Contains(text, "://")
}

// URL is what a URL says.
type URL struct {
	*mysql.Config
	// Login is one of the logins of package login. It is empty for a plain password.
	Login string
}

// String returns the user, the server and the database, and nothing else.
func (u URL) String() string {
	shown := url.URL{Scheme: "mysql", Host: u.Addr, Path: "/" + u.DBName}
	if u.User != "" {
		shown.User = url.User(u.User)
	}
	if u.Net == "unix" {
		shown.Host, shown.RawQuery = "localhost", "socket="+u.Addr
	}
	return shown.String()
}

// Parse is Read for a caller that gets no tokens. It refuses the parameter login.
func Parse(text string) (*mysql.Config, error) {
	u, err := Read(text)
	if err == nil && u.Login != "" {
		return nil, &Error{"has the parameter " + login.Parameter + ", which does not work here", "give a password instead"}
	}
	return u.Config, err
}

// Read returns the driver's settings for a URL, and reads the files that it names. With these settings
// the driver logs nothing, and asks the server for its largest packet. The error is an *Error.
func Read(text string) (URL, error) {
	rest, slashes := strings.CutPrefix(scheme.ReplaceAllString(FromDSN(text), "mysql:"), "mysql://")
	at, err := url.Parse("mysql://" + rest)
	// An unencoded / ? or # in a password ends the host too early. The @ then comes after the host.
	end := strings.IndexAny(rest+"/", "/?")
	if hosts := rest[strings.LastIndex(rest[:end], "@")+1 : end]; slashes && strings.Contains(hosts, ",") && !strings.Contains(rest[end:], "@") {
		return URL{}, &Error{"has several hosts", "give one name or proxy that always leads to the primary"}
	}
	if err != nil || !slashes || strings.Contains(rest, "#") || strings.Contains(rest[end:], "@") {
		return URL{}, errBroken
	}
	query, err := url.ParseQuery(at.RawQuery)
	if err != nil {
		return URL{}, errBroken
	}
	host, port := cmp.Or(at.Hostname(), "localhost"), cmp.Or(at.Port(), "3306")
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return URL{}, &Error{"has a port that is not between 1 and 65535", "write " + Form}
	}
	r := reader{URL: URL{Config: mysql.NewConfig()}, secretQuery: strings.Contains(strings.ToLower(at.RawQuery), "password=")}
	r.security = security{byName: map[string]mode{}, mariaDBDriver: mariaDBDriver.MatchString(text)}
	r.Logger, r.MaxAllowedPacket, r.Timeout = &mysql.NopLogger{}, 0, defaultTimeout
	r.Net, r.Addr, r.User, r.DBName = "tcp", net.JoinHostPort(host, port), at.User.Username(), strings.TrimPrefix(at.Path, "/")
	r.Passwd, _ = at.User.Password()
	if r.DBName == "" || strings.ContainsAny(r.DBName, "/\x00") {
		return URL{}, &Error{"names no database", "write " + Form + ", with the database of the application's tables"}
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		for _, value := range query[name] {
			if err := r.parameter(name, value); err != nil {
				return URL{}, err
			}
		}
	}
	if err := cmp.Or(r.security.apply(r.Config, host), r.completeLogin(host)); err != nil {
		return URL{}, err
	}
	return r.URL, nil
}

// reader collects the parameters.
type reader struct {
	URL
	security     security
	passwordFile string
	secretQuery  bool // the password is one of them
}

// plain makes one word of the spellings ssl-mode, ssl_mode and sslMode.
func plain(word string) string {
	return strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(word))
}

// ignored are parameters for the pool, the statements or the conversions of an application's library.
// No parameter that makes a connection safer belongs here.
var ignored = strings.Fields(`
	charset collation encoding characterencoding useunicode binaryprefix timezone servertimezone connectiontimezone loc parsetime
	datestrings supportbignumbers bignumberstrings decimalnumbers zerodatetimebehavior tinyint1isbit
	pool connectionlimit pooltimeout waitforconnections queuelimit maxidleconnectionlifetime maxconnectionlifetime
	reconnect autoreconnect sockettimeout readtimeout writetimeout enablekeepalive
	statementcachesize cacheprepstmts useserverprepstmts rewritebatchedstatements interpolateparams
	multistatements multiplestatements allowmultiqueries clientfoundrows maxallowedpacket autocommit allowpublickeyretrieval
	serverversion schema checkouttimeout idletimeout reapingfrequency preparedstatements
	prepstmtcachesize prepstmtcachesqllimit uselocalsessionstate cacheresultsetmetadata cacheserverconfiguration
	elidesetautocommits maintaintimestats uselegacydatetimecode connectioncollation tcpkeepalive
	checkconnliveness columnswithalias rejectreadonly timetruncate sqlmode waittimeout transactionisolation`)

func (r *reader) parameter(name, value string) (err error) {
	switch key := plain(name); key {
	case "user":
		r.User = value
	case "password":
		r.Passwd = value
	case "passwordfile":
		r.passwordFile = value
	case login.Parameter:
		r.Login = value
	case "allowcleartextpasswords":
		if r.AllowCleartextPasswords, err = strconv.ParseBool(value); err != nil {
			return wrongValue(name, "write true or false")
		}
	case "allownativepasswords":
		if r.AllowNativePasswords, err = strconv.ParseBool(value); err != nil {
			return wrongValue(name, "write true or false")
		}
	case plain(dburl.WrapperPlugins):
		if !dburl.IsIgnorableWrapperParameter(dburl.WrapperPlugins, value) {
			return &Error{dburl.WrapperProblem, dburl.WrapperFix}
		}
	case "socket", "unixsocket", "socketpath":
		if r.Net, r.Addr = "unix", strings.Trim(value, "()"); r.Addr == "" {
			return wrongValue(name, "give the path of the server's socket")
		}
	case "connecttimeout", "timeout":
		if _, err := strconv.Atoi(value); err == nil && name == "connect_timeout" {
			value += "s"
		} else if err == nil { // JDBC, mysql2 and Rails count milliseconds
			value += "ms"
		}
		limit, err := time.ParseDuration(value)
		if err != nil || limit < 0 {
			return wrongValue(name, "write connect_timeout=SECONDS")
		}
		r.Timeout = cmp.Or(limit, r.Timeout)
	default:
		if known, err := r.security.parameter(name, value); known || slices.Contains(ignored, key) || dburl.IsIgnorableWrapperParameter(name, value) {
			return err
		}
		const mend = "remove it, or see docs/operate/mysql.md. For TLS, write ssl-mode=VERIFY_IDENTITY and ssl-ca=FILE"
		if r.secretQuery { // after an unencoded &, the name is a part of the password
			return &Error{"has an unknown parameter", "write & in a password as %26. Otherwise " + mend}
		}
		return &Error{fmt.Sprintf("has the unknown parameter %q", clean.Cut(name, 40)), mend}
	}
	return nil
}

func wrongValue(name, mend string) error {
	return &Error{"has a wrong value for the parameter " + name, mend}
}

// completeLogin finds the password. A server gets a token as it is, so only TLS can protect that.
func (r *reader) completeLogin(host string) error {
	const cannot = "has a login that cannot work"
	protected := r.TLS != nil && !r.AllowFallbackToPlaintext || r.Net == "unix" || login.IsLocal(host)
	switch err := login.CheckKind(r.Login); {
	case err != nil:
		return &Error{cannot, err.Error()}
	case !protected && (r.AllowCleartextPasswords || r.Login == login.RDS || r.Login == login.Entra):
		return &Error{cannot, "it needs TLS: add ssl-mode=VERIFY_IDENTITY, and perhaps ssl-ca=FILE"}
	case r.Login == login.RDS && r.Net == "unix":
		return &Error{cannot, "a token of RDS is valid for one host: use the cluster's endpoint"}
	case r.Login != "":
		r.AllowCleartextPasswords = protected
	case r.passwordFile == "":
		r.Passwd = cmp.Or(r.Passwd, os.Getenv(PasswordVariable))
	case r.Passwd != "":
		return &Error{"has both a password and password_file", "keep one of the two"}
	default:
		data, err := readFile("password_file", r.passwordFile)
		if err != nil {
			return err
		}
		if r.Passwd, err = clean.Line(data); err != nil {
			return &Error{"has a password_file that " + err.Error(), "write only the password into it"}
		}
	}
	return nil
}

// readFile leaves the path out of its error. Somebody may have put the secret in its place.
func readFile(parameter, path string) ([]byte, error) {
	data, err := clean.ReadFile(path)
	if err != nil {
		return nil, &Error{fmt.Sprintf("names a file in %s that cannot be read (%v)", parameter, cmp.Or(errors.Unwrap(err), err)), "check the path and the file's permissions"}
	}
	return data, nil
}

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
