// Package brokerurl parses the URLs of brokers. They all have the same form:
//
//	scheme://user:password@host:port,host2:port/path?parameter=value&…
//
// Every broker has these parameters:
//
//	password_file  a file with the password, read for each connection
//	ca_file        certificates (PEM) that sign the broker's; default: the system's
//	cert_file, key_file
//	               the client's certificate, PEM, read for each connection
//	server_name    the name in the broker's certificate, if it is not the host
//
// Blanks at the ends of the URL, a host, the path or a parameter's value are removed. A blank
// that is written as %20 is kept. In a password, all blanks are kept.
//
// No error contains the password. If a URL is malformed, the errors also leave out every part
// that could be the password.
package brokerurl

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/syntax"
)

const (
	passwordFile = "password_file"
	caFile       = "ca_file"
	certFile     = "cert_file"
	keyFile      = "key_file"
	serverName   = "server_name"
)

// common are the parameters that every broker has.
var common = []string{passwordFile, caFile, certFile, keyFile, serverName}

// Form says what the URLs of one broker look like.
type Form struct {
	Scheme string // such as amqp
	Port   string // the default port
	// TLSScheme and TLSPort are the scheme and the default port of a connection with TLS. They
	// are empty if the broker's URLs ask for TLS in another way.
	TLSScheme, TLSPort string
}

// URL is a parsed URL.
type URL struct {
	// TLS means that the connection uses TLS. Packages of brokers without a TLSScheme set it
	// themselves.
	TLS bool
	// Addrs are the hosts, each as host:port. There is at least one.
	Addrs []string
	// User is the user, or empty if there is none.
	User string
	// Path is the path without the slash before it. It contains a slash if the URL has %2F
	// there.
	Path string

	tlsBy       string // how to ask for TLS, for error texts
	password    string
	hasPassword bool
	query       url.Values
}

// Parse parses a URL. params are the parameters that it may have in addition to those of every
// broker. The error lists all mistakes.
func (f Form) Parse(text string, params ...string) (*URL, error) {
	text = clean.Trim(text)
	if clean.Quoted(text) {
		return nil, errors.New("the URL is in quotation marks: remove them")
	}
	scheme, rest, ok := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	u, port := &URL{tlsBy: "tls=true"}, f.Port
	schemes := f.Scheme + "://"
	if f.TLSScheme != "" {
		schemes += " or " + f.TLSScheme + "://"
		u.tlsBy = f.TLSScheme + "://"
	}
	switch {
	case ok && scheme == f.Scheme:
	case ok && scheme == f.TLSScheme && scheme != "":
		u.TLS, port = true, f.TLSPort
	default:
		return nil, errors.New("the URL does not begin with " + schemes)
	}
	// Parse does not use net/url for the whole URL. net/url accepts only one host, and its
	// errors quote the text that they complain about, which may be the password.
	rest, err := oneScheme(scheme, rest)
	if err != nil {
		return nil, err
	}
	rest, query, _ := strings.Cut(rest, "?")
	authority, path, _ := strings.Cut(rest, "/")
	path = clean.Trim(strings.TrimSuffix(path, "/"))
	userinfo, hosts := cutUser(authority)
	name, password, hasPassword := strings.Cut(userinfo, ":")
	var errUser, errPassword, errPath error
	u.User, errUser = url.PathUnescape(name)
	u.password, errPassword = url.PathUnescape(password)
	u.hasPassword = hasPassword
	u.Path, errPath = url.PathUnescape(path)
	// If the password contains a slash or a question mark, a part of it lands in the path or
	// the query. Then there is an @ behind it.
	if errors.Join(errUser, errPassword, errPath) != nil || strings.ContainsAny(path+query, "@#") || strings.Contains(authority, "#") {
		return nil, errors.New("the URL cannot be read: characters such as / ? # @ % in a user name, a password, a path or a parameter are written as %2F, %25 and so on")
	}
	if strings.ContainsAny(userinfo, "\r\n") {
		return nil, errors.New("the URL has a line break in its user or password: remove it")
	}
	errs := []error{u.readQuery(query), plain("path", path, u.Path)}
	if u.query == nil {
		return nil, errs[0]
	}
	errs = append(errs, u.known(append(slices.Clone(params), common...)))
	if u.Addrs, err = addrs(hosts, port); err != nil {
		errs = append(errs, err)
	}
	if strings.Contains(path, "/") {
		errs = append(errs, errors.New("the URL has more than one part after the host: a slash in a name is written as %2F"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return u, nil
}

// ParseName parses the URL of a cloud service, which has no host and no login:
// scheme://name?parameter=value. The name is in Path, as it was written. params are all parameters
// that the URL may have.
func ParseName(scheme, text string, params ...string) (*URL, error) {
	written, rest, ok := strings.Cut(clean.Trim(text), "://")
	switch {
	case !ok || !strings.EqualFold(written, scheme):
		return nil, errors.New("the URL does not begin with " + scheme + "://")
	case strings.ContainsAny(rest, "@#"): // no other error may quote what stands there
		return nil, errors.New("the URL must not contain a user, a password or a #: credentials come from the environment, and @ and # in a parameter are written as %40 and %23")
	}
	name, query, _ := strings.Cut(rest, "?")
	u := &URL{Path: clean.Trim(strings.TrimSuffix(name, "/"))}
	if err := errors.Join(u.readQuery(query), plain("name", u.Path, u.Path), u.known(params)); err != nil {
		return nil, err
	}
	return u, nil
}

// cutUser splits the part before the path into user and password, and the hosts.
func cutUser(authority string) (userinfo, hosts string) {
	if i := strings.LastIndexByte(authority, '@'); i >= 0 {
		return authority[:i], authority[i+1:]
	}
	return "", authority
}

// oneScheme converts a,scheme://b/path to a,b/path. NATS clients accept several servers in the
// first form, where each server has the scheme and perhaps the login.
func oneScheme(scheme, rest string) (string, error) {
	servers := strings.Split(rest, ","+scheme+"://")
	first, firstHosts := cutUser(strings.TrimSuffix(servers[0], "/"))
	if len(servers) == 1 || strings.ContainsAny(firstHosts, "/?") {
		return rest, nil
	}
	for _, server := range servers[1:] {
		authority, tail := server, ""
		if i := strings.IndexAny(server, "/?"); i >= 0 {
			authority, tail = server[:i], server[i:]
		}
		login, host := cutUser(authority)
		if login != "" && login != first {
			return "", errors.New("the URL's servers have different users or passwords: there is one login for all of them")
		}
		firstHosts += "," + host + tail
	}
	if first != "" {
		firstHosts = first + "@" + firstHosts
	}
	return firstHosts, nil
}

// readQuery parses the parameters. It leaves u.query nil if the text is no list of parameters.
func (u *URL) readQuery(text string) error {
	pairs := strings.Split(text, "&")
	var errs []error
	for i, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		name, value = clean.Trim(name), clean.Trim(value)
		if pairs[i] = name + "=" + value; name == "" && value == "" {
			pairs[i] = ""
		}
		decoded, _ := url.QueryUnescape(value) // ParseQuery reports what is wrong with it
		errs = append(errs, plain("parameter "+strconv.Quote(name), value, decoded))
	}
	query, err := url.ParseQuery(strings.Join(pairs, "&"))
	if err != nil {
		return errors.New("the parameters of the URL are not name=value&name=value: characters such as & ; % + in a value are written as %26 and so on")
	}
	u.query = query
	return errors.Join(errs...)
}

// plain refuses quotation marks and control characters, since nobody wants them in a name.
// written is the text before its percent signs were decoded.
func plain(kind, written, decoded string) error {
	if clean.Quoted(written) {
		return fmt.Errorf("the URL's %s is in quotation marks: remove them, or write them as %%22 if they belong to it", kind)
	}
	if what, mend := clean.Control(decoded); what != "" {
		return fmt.Errorf("the URL's %s %s: %s", kind, what, mend)
	}
	return nil
}

func (u *URL) known(names []string) error {
	var errs []error
	for name, values := range u.query {
		switch {
		case !slices.Contains(names, name):
			errs = append(errs, fmt.Errorf("the URL's parameter %q is not known: there are %s", name, strings.Join(names, ", ")))
		case len(values) > 1:
			errs = append(errs, fmt.Errorf("the URL has the parameter %q %d times", name, len(values)))
		case values[0] == "" && protects(name):
			errs = append(errs, fmt.Errorf("the URL's parameter %q has no value: write one, or remove the parameter", name))
		}
	}
	return errors.Join(errs...)
}

// protects reports whether a connection would be less safe without the parameter. Such a parameter
// must not be empty, as it is after a shell has expanded an unset variable.
func protects(name string) bool {
	return name == "tls" || name == "proxy" || strings.HasSuffix(name, "_file")
}

// addrs parses the hosts. Its errors never quote a port: in "user:password" without a host,
// that would be the password.
func addrs(hosts, standard string) ([]string, error) {
	if hosts == "" {
		return nil, errors.New("the URL names no host")
	}
	var addrs []string
	for host := range strings.SplitSeq(hosts, ",") {
		host = clean.Trim(host)
		if strings.LastIndexByte(host, ':') <= strings.LastIndexByte(host, ']') {
			host += ":" + standard
		}
		name, port, err := net.SplitHostPort(host)
		if err != nil || name == "" || strings.ContainsAny(name, " \t%") {
			return nil, errors.New("the URL's hosts are not host:port,host:port, with an IPv6 address in [brackets]")
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, fmt.Errorf("the URL's host %q has a port that is not between 1 and 65535", name)
		}
		addrs = append(addrs, net.JoinHostPort(name, port))
	}
	return addrs, nil
}

// Value returns a parameter's value, or "" if the URL does not have the parameter.
func (u *URL) Value(name string) string { return u.query.Get(name) }

// Wrong returns an error about a parameter's value. why continues the text "the URL's
// name=value".
func (u *URL) Wrong(name, why string) error {
	return fmt.Errorf("the URL's %s=%s %s", name, u.Value(name), why)
}

// Fill sets a setting from a parameter, unless the configuration has set it. It returns an
// error if both are set and differ.
func (u *URL) Fill(name string, setting *string) error {
	switch value := u.Value(name); {
	case *setting == "":
		*setting = value
	case value != "" && value != *setting:
		return u.Wrong(name, fmt.Sprintf("is not the %q of the configuration", *setting))
	}
	return nil
}

// Read parses a parameter with parse and stores the result in into. It does nothing if the URL
// does not have the parameter. want says for the error text what the value must be, such as "a
// number".
func Read[T any](u *URL, name, want string, parse func(string) (T, error), into *T) error {
	text := u.Value(name)
	if text == "" {
		return nil
	}
	value, err := parse(text)
	if err != nil {
		return u.Wrong(name, "is not "+want)
	}
	*into = value
	return nil
}

var errNotPositive = errors.New("not above 0")

// Count parses a whole number above 0.
func Count(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err == nil && n <= 0 {
		err = errNotPositive
	}
	return n, err
}

// Duration parses a duration above 0, such as 500ms.
func Duration(text string) (time.Duration, error) {
	d, err := syntax.ParseLenientDuration(text)
	if err == nil && d <= 0 {
		err = errNotPositive
	}
	return d, err
}
