package dashboard

import (
	"cmp"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// minToken is the minimum length of a token, in bytes.
const minToken = 16

// nameHeader is the header in which a program gives its name for the audit.
const nameHeader = "Postrider-User"

// User is somebody who may use the dashboard.
type User struct {
	// Name is recorded with each action.
	Name string
	// Operator means that the user may perform actions, such as retry and discard. Other users are
	// viewers.
	Operator bool
}

// Access says who may use the dashboard. It needs Identify, a token, UserHeader or NoLogin.
type Access struct {
	// Identify returns the user whom your own authentication has found. ok is false if there is none.
	Identify func(*http.Request) (user User, ok bool)

	// Token is the secret of operators, and ViewerToken that of viewers. People enter it in a form.
	// Programs send the header "Authorization: Bearer TOKEN". Each has at least 16 bytes.
	Token, ViewerToken string

	// UserHeader is the header in which a proxy sends the user's name. It is trusted only in
	// requests that come from Proxies.
	UserHeader string
	Proxies    []netip.Prefix
	// Operators are the names in UserHeader that have operator rights. "*" matches everyone. The
	// others are viewers.
	Operators []string

	// NoLogin makes everybody who can reach the dashboard an operator. Set it only if your own server
	// checks each request first. It excludes the fields above.
	NoLogin bool
	// LocalName is the name of all users with NoLogin. The default is "dashboard".
	LocalName string
}

func (a *Access) validate() error {
	var errs []error
	switch hasLogin := a.Identify != nil || a.hasTokens() || a.UserHeader != ""; {
	case !hasLogin && !a.NoLogin:
		errs = append(errs, errors.New("no login is configured: set Access.Identify, Token or UserHeader, or NoLogin if your own server checks each request"))
	case hasLogin && a.NoLogin:
		errs = append(errs, errors.New("NoLogin would let everybody in despite the login: remove one of the two"))
	}
	if a.Token != "" && len(a.Token) < minToken || a.ViewerToken != "" && len(a.ViewerToken) < minToken {
		errs = append(errs, fmt.Errorf("a token needs at least %d bytes", minToken))
	}
	if a.Token != "" && a.Token == a.ViewerToken {
		errs = append(errs, errors.New("operators and viewers need different tokens"))
	}
	if (a.UserHeader == "") != (len(a.Proxies) == 0) || a.UserHeader == "" && len(a.Operators) > 0 {
		errs = append(errs, errors.New("UserHeader and Proxies need each other, and Operators needs both"))
	}
	return errors.Join(errs...)
}

func (a *Access) hasTokens() bool { return a.Token != "" || a.ViewerToken != "" }

var errNoToken = refuse(http.StatusUnauthorized, "the token is missing or wrong: send the header Authorization: Bearer TOKEN")

// authorize returns the user of a request. Only operators may use other methods than GET and HEAD.
func (d *Dashboard) authorize(r *http.Request) (User, error) {
	user, err := d.identify(r)
	if err != nil {
		return User{}, err
	}
	user.Operator = user.Operator && !d.config.ReadOnly
	switch {
	case user.Operator || r.Method == http.MethodGet || r.Method == http.MethodHead:
		return user, nil
	case d.config.ReadOnly:
		return user, refuse(http.StatusForbidden, "this dashboard is read-only")
	}
	return user, refuse(http.StatusForbidden, "you are a viewer: only operators have permission to run actions")
}

func (d *Dashboard) identify(r *http.Request) (User, error) {
	if front, ok := r.Context().Value(frontKey{}).(*Dashboard); ok {
		d = front // one login serves all databases of a fleet
	}
	a := &d.config.Access
	for _, way := range []func(*http.Request) (User, bool){a.Identify, a.fromProxy, a.fromBearer, d.fromCookie} {
		if way == nil {
			continue
		}
		if user, ok := way(r); ok {
			return user, nil
		}
	}
	switch {
	case a.NoLogin:
		return User{cmp.Or(r.Header.Get(nameHeader), a.LocalName, "dashboard"), true}, nil
	case a.hasTokens():
		return User{}, errNoToken
	}
	return User{}, refuse(http.StatusForbidden, "you are not logged in: open the dashboard through the site that logs you in")
}

// fromProxy accepts only one name. With two, the proxy may have added its header to the client's.
func (a *Access) fromProxy(r *http.Request) (User, bool) {
	names := r.Header.Values(a.UserHeader)
	if len(names) != 1 || names[0] == "" || !slices.ContainsFunc(a.Proxies, func(p netip.Prefix) bool { return p.Contains(peer(r)) }) {
		return User{}, false
	}
	return User{names[0], slices.Contains(a.Operators, names[0]) || slices.Contains(a.Operators, "*")}, true
}

func (a *Access) fromBearer(r *http.Request) (User, bool) {
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	operator, ok := a.match(strings.TrimSpace(given), itself)
	return User{cmp.Or(r.Header.Get(nameHeader), "api"), operator}, ok && strings.EqualFold(scheme, "Bearer")
}

// match reports whether the given text is the proof of a token, and whether that is the operators'.
func (a *Access) match(given string, proof func(token string) string) (operator, ok bool) {
	is := func(token string) bool {
		return token != "" && subtle.ConstantTimeCompare([]byte(given), []byte(proof(token))) == 1
	}
	operator = is(a.Token)
	return operator, operator || is(a.ViewerToken)
}

func itself(token string) string { return token }

// peer returns the address that the connection comes from. It is the zero Addr if there is none.
func peer(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return from.Addr().Unmap().WithZone("")
}
