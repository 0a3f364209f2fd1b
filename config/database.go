package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/connect/pgurl"
	"github.com/postrider/postrider/internal/text/clean"
)

// Values of Database.Kind.
const (
	Postgres = "postgres"
	SQLite   = "sqlite"
	MySQL    = "mysql" // also MariaDB
)

// Database says where the messages are stored. When it is printed or logged, it shows no
// password.
type Database struct {
	Kind string // Postgres, MySQL or SQLite; empty: the setting is missing
	// URL is set for Postgres, in the form that pgx accepts, and for MySQL.
	URL Secret
	// Path is the path of the database file. It is set only with SQLite.
	Path string

	shown     string
	addresses string                  // the parameter hostaddr
	again     *func() (string, error) // reads the URL again from its file; nil: there is no file. A pointer, so that == works
}

// String returns the kind, user, hosts, ports and name of the database, and nothing else.
func (d Database) String() string { return d.shown }

// LogValue returns the same as String.
func (d Database) LogValue() slog.Value { return slog.StringValue(d.shown) }

const (
	postgresForm  = "postgres://user@host:5432/name"
	databaseForms = postgresForm + ", " + mysqlurl.Form + " or sqlite:PATH"
)

// foreignScheme matches how JDBC, SQLAlchemy, Doctrine and PostGIS adapters begin the URL of a PostgreSQL database.
var foreignScheme = regexp.MustCompile(`(?i)^(jdbc:(aws-wrapper:)?postgresql|postgres(ql)?\+[a-z0-9_]+|(pdo-)?pgsql|postgis):`)

// mendURL gives general advice about a wrong URL. A detailed message would quote parts of
// the URL. If the URL is split at the wrong place, such a part may contain the password.
const mendURL = "write postgres://user@host:5432/name, encode special characters in user and password " +
	"(@ is %40, / is %2F, : is %3A, # is %23, ? is %3F), or leave the password to PGPASSWORD, ~/.pgpass or --db-file"

// ParseDatabase reads the URL of a database. The error says what is wrong and how to fix
// it. It quotes only the scheme of the URL.
func ParseDatabase(text string) (Database, error) {
	d, what, mend := parseDatabase(text)
	if what != "" {
		return Database{}, &Error{Problems: []Problem{{Setting: "database", What: what, Mend: mend}}}
	}
	return d, nil
}

func parseDatabase(exact string) (d Database, what, mend string) {
	text := clean.Trim(exact)
	scheme, rest, found := strings.Cut(foreignScheme.ReplaceAllString(text, "postgresql:"), ":")
	scheme = strings.ToLower(scheme)
	if found && scheme == "sqlite" {
		_, exact, _ = strings.Cut(exact, ":")
		return parseSQLite(rest, exact)
	}
	if what, mend = clean.Fault(text); what != "" {
		return d, what, mend
	}
	switch {
	case text == "":
		return d, "is empty", "write " + databaseForms
	case found && (scheme == "postgres" || scheme == "postgresql"):
		return parsePostgres(scheme, rest)
	case mysqlurl.Is(text):
		return parseMySQL(mysqlurl.FromDSN(text))
	case found && word(scheme) && strings.HasPrefix(rest, "//"):
		if n := closest(scheme, []string{"postgres", "postgresql", "mysql", "mariadb", "sqlite"}); n != "" {
			return d, "unknown scheme " + quote(scheme), "did you mean " + n + "? Write " + databaseForms
		}
		return d, "unknown scheme " + quote(scheme), "write " + databaseForms
	case strings.Contains(text, "host=") || strings.Contains(text, "dbname="):
		return d, "is not a URL", "write its parts as " + databaseForms
	default:
		return d, "is not the URL of a database", "write " + databaseForms
	}
}

func parsePostgres(scheme, rest string) (d Database, what, mend string) {
	const broken = "is not a valid PostgreSQL URL"
	if !strings.HasPrefix(rest, "//") {
		return d, broken, mendURL
	}
	rest = socketAsParameter(rest)
	text := scheme + ":" + rest
	parsed, err := url.Parse(text)
	authority, tail := rest[2:], ""
	if i := strings.IndexAny(authority, "/?#"); i >= 0 {
		authority, tail = authority[:i], authority[i:]
	}
	// An unencoded / ? or # in a password ends the host too early. The rest of the
	// password, with the @, then looks like the name of the database.
	if err != nil || strings.Contains(text, "#") || strings.Contains(tail, "@") || strings.Count(authority, "@") > 1 {
		return d, broken, mendURL
	}
	text = pgurl.Translate(text)
	pool, err := pgxpool.ParseConfig(text)
	if err != nil {
		return d, broken + ": " + scrub(err.Error(), text, parsed), "see the form " + databaseForms
	}
	at := pool.ConnConfig
	if at.RuntimeParams[dburl.WrapperPlugins] != "" {
		return d, dburl.WrapperProblem, dburl.WrapperFix
	}
	if err := pgurl.CheckLogin(at.RuntimeParams[login.Parameter], &at.Config); err != nil {
		return d, "has a login that cannot work", err.Error()
	}
	addresses := at.RuntimeParams[pgurl.HostAddress]
	if err := pgurl.Apply(&at.Config); err != nil {
		return d, "has a parameter that cannot be used", err.Error()
	}
	hosts := []string{net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port)))}
	for _, other := range at.Fallbacks { // after a failover, the first host is not the one in use
		hosts = append(hosts, net.JoinHostPort(other.Host, strconv.Itoa(int(other.Port))))
	}
	shown := url.URL{Scheme: "postgres", Host: strings.Join(slices.Compact(hosts), ","), Path: "/" + at.Database}
	if at.User != "" {
		shown.User = url.User(at.User)
	}
	if strings.HasPrefix(at.Host, "/") {
		shown.Host, shown.RawQuery = "", "host="+at.Host
	}
	return Database{Kind: Postgres, URL: NewSecret(text), shown: shown.String(), addresses: addresses}, "", ""
}

func parseMySQL(text string) (d Database, what, mend string) {
	u, err := mysqlurl.Read(text)
	if bad, ok := errors.AsType[*mysqlurl.Error](err); ok {
		return d, bad.What, bad.Mend
	}
	return Database{Kind: MySQL, URL: NewSecret(text), shown: u.String()}, "", ""
}

// socketAsParameter turns //user@%2Fdir:port/name into //user@/name?host=%2Fdir&port=port.
// libpq reads the first form as the folder of a socket, but pgx refuses it.
func socketAsParameter(rest string) string {
	authority, tail, _ := strings.Cut(rest[2:], "/")
	user, host := "", authority
	if i := strings.LastIndexByte(authority, '@'); i >= 0 {
		user, host = authority[:i+1], authority[i+1:]
	}
	if !strings.HasPrefix(strings.ToUpper(host), "%2F") {
		return rest
	}
	host, port, _ := strings.Cut(host, ":")
	name, query, _ := strings.Cut(tail, "?")
	parameters := "host=" + host
	if port != "" {
		parameters += "&port=" + port
	}
	if query != "" {
		parameters += "&" + query
	}
	return "//" + user + "/" + name + "?" + parameters
}

// scrub reduces pgx's error about a well-formed URL to its reason. It removes the URL, the
// password, and the values of parameters that hold a password.
func scrub(complaint, text string, parsed *url.URL) string {
	if i := strings.LastIndex(complaint, "`: "); i >= 0 {
		complaint = complaint[i+len("`: "):]
	}
	secrets := []string{text}
	if parsed.User != nil {
		secrets = append(secrets, parsed.User.String())
		if password, ok := parsed.User.Password(); ok {
			secrets = append(secrets, password, url.QueryEscape(password), url.PathEscape(password))
		}
	}
	for name, values := range parsed.Query() {
		if strings.Contains(strings.ToLower(name), "pass") {
			secrets = append(secrets, values...)
		}
	}
	for _, s := range secrets {
		if s != "" {
			complaint = strings.ReplaceAll(complaint, s, redacted)
		}
	}
	return Redact(complaint)
}

// parseSQLite reads the text after "sqlite:". rest has no blanks around it, exact has them.
// Older versions treated blanks as part of the file's name and may have created such a
// file. It is used if it is the only one that exists.
func parseSQLite(rest, exact string) (d Database, what, mend string) {
	path := rest
	if exact != rest && !isFile(rest) && isFile(exact) {
		path, rest = exact, exact
	}
	if strings.HasPrefix(rest, "//") {
		path = rest[2:]
		if !strings.HasPrefix(path, "/") {
			return d, "has a host, but must be the path of a file", "write sqlite:PATH or sqlite:///absolute/path"
		}
	}
	switch {
	case path == "" || strings.HasSuffix(path, "/"):
		return d, "names no file", "write sqlite:PATH or sqlite:///absolute/path"
	case strings.HasPrefix(path, ":") || strings.Contains(path, "\x00") || hasParameters(path):
		return d, "has parameters or is not a plain file", "write sqlite:PATH: a file that other processes can open too"
	}
	path = filepath.Clean(path)
	if what, mend = clean.Fault(path); what != "" && !isFile(path) {
		return d, what, mend
	}
	return Database{Kind: SQLite, Path: path, shown: "sqlite:" + path}, "", ""
}

// hasParameters reports whether a ? or # in the path is meant as in a URL. In the name of a file or folder that exists, it is not.
func hasParameters(path string) bool {
	for ; strings.ContainsAny(path, "?#"); path = filepath.Dir(path) {
		if strings.ContainsAny(filepath.Base(path), "?#") {
			_, err := os.Stat(path)
			return err != nil
		}
	}
	return false
}

func isFile(path string) bool {
	info, err := os.Stat(strings.TrimPrefix(path, "//"))
	return err == nil && !info.IsDir()
}

// word reports whether s looks like the scheme of a URL.
func word(s string) bool {
	for i := range len(s) {
		c := s[i] | 0x20
		if (c < 'a' || c > 'z') && (i == 0 || !strings.ContainsRune("0123456789+-.", rune(s[i]))) {
			return false
		}
	}
	return s != "" && len(s) <= 20
}

// databases reads the settings database and direct_database.
func (l *loader) databases(c *Config) {
	var found bool
	if f := l.fleet(); f != nil {
		l.chooseDatabase(c, f)
	} else if c.Database, found = l.database("database"); !found && l.in.Database && !l.unread {
		l.problems.add(origin{}, "", "no database is given", "use --db URL, POSTRIDER_DATABASE, or \"database: URL\" in "+DefaultFile+"; URLs are "+databaseForms)
	}
	c.DirectDatabase, _ = l.database("direct_database")
	if d := c.DirectDatabase; d.Kind == SQLite || d.Kind != "" && c.Database.Kind == SQLite {
		l.problems.add(origin{}, "direct_database", "works only with PostgreSQL: an SQLite file has no pooler", "remove it")
	} else if d.Kind == MySQL || d.Kind != "" && c.Database.Kind == MySQL {
		l.problems.add(origin{}, "direct_database", "works only with PostgreSQL", "remove it")
	} else if d.Kind != "" && c.Fleet != nil {
		l.problems.add(origin{}, "direct_database", "works only with one database", "remove it, and give migrate up the URLs of the servers themselves")
	}
}

// database reads a URL, or the file that contains it. Flags win over variables, and
// variables over the file. found is true if there is a value, even a wrong one.
func (l *loader) database(key string) (d Database, found bool) {
	for _, place := range l.places() {
		v, isURL := place(key)
		from, isFile := place(key + "_file")
		switch {
		case isURL && isFile:
			l.problems.add(from.at, from.setting, "the database is given here and as "+v.at.String(), "keep one of the two")
			return d, true
		case isURL:
			if v.required = key == "database"; l.usable(v, "text", databaseForms, "!!str") {
				d = l.databaseURL(v, v.exact)
			}
			return d, true
		case isFile:
			if name := l.str(from, "", "the path of a file that holds the URL"); name != "" {
				if text, ok := l.secretFile(from, name, "URL"); ok && clean.Quoted(text) {
					l.bad(from, "the URL in the file is in quotation marks", "remove them")
				} else if ok {
					d = l.databaseURL(from, text)
					again := func() (string, error) { return l.in.readSecret(name) }
					d.again = &again
				}
			}
			return d, true
		}
	}
	return d, false
}

func (l *loader) databaseURL(v value, text string) Database {
	d, what, mend := parseDatabase(text)
	if what != "" {
		l.bad(v, what, mend)
	}
	return d
}

func (l *loader) schema(v value, d Database) string {
	name := l.str(v, DefaultSchema, DefaultSchema)
	switch {
	case d.Kind == SQLite && name != DefaultSchema:
		l.bad(v, "SQLite has no schemas: its tables start with postrider_", "remove the setting")
	case d.Kind == MySQL && name != DefaultSchema:
		l.bad(v, "works only with PostgreSQL: on MySQL the tables are in the URL's database, and start with postrider_", "remove the setting")
	case len(name) > maxIdentifier:
		l.bad(v, fmt.Sprintf("is longer than %d bytes, which is PostgreSQL's limit", maxIdentifier), "choose a shorter name")
	case strings.HasPrefix(name, "pg_"):
		l.bad(v, quote(v.shown)+" is reserved: names with pg_ belong to PostgreSQL", "choose another name")
	case unprintable(name):
		l.bad(v, "has a quotation mark or a control character", "choose a plain name")
	default:
		return name
	}
	return DefaultSchema
}

// maxIdentifier is the maximum length of a name in PostgreSQL, in bytes.
const maxIdentifier = 63

func unprintable(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f || r == '"' })
}
