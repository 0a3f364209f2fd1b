package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/text/clean"
)

// defaultDashboardHTTP is the default address of `postrider dashboard`.
const defaultDashboardHTTP = "127.0.0.1:8090"

// minToken is the minimum length of a token, as in the package dashboard.
const minToken = 16

// Dashboard contains the settings of the dashboard. The package dashboard explains them.
type Dashboard struct {
	// HTTP is the address of `postrider dashboard`. A relay serves the dashboard on Config.HTTP.
	HTTP string
	// InRelay means that relays serve the dashboard if it is Guarded. The default is true.
	InRelay            bool
	ReadOnly           bool
	MaxAge             time.Duration
	HidePayloads       []string
	Token, ViewerToken Secret
	UserHeader         string
	Proxies            []netip.Prefix
	Operators          []string
}

// Guarded reports whether the settings have a login, without which no dashboard is served.
func (d *Dashboard) Guarded() bool {
	return !d.Token.IsZero() || !d.ViewerToken.IsZero() || d.UserHeader != ""
}

var headerName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

func (l *loader) dashboard() Dashboard {
	d := Dashboard{HTTP: defaultDashboardHTTP, InRelay: true, MaxAge: time.Minute}
	if v, ok := l.pick("dashboard.http"); ok {
		if d.HTTP = l.http(v, defaultDashboardHTTP, ""); d.HTTP == "" {
			l.bad(v, "cannot be off", "set dashboard.in_relay to false, if relays must not serve the dashboard")
		}
	}
	if v, ok := l.pick("dashboard.in_relay"); ok {
		d.InRelay = l.bool(v)
	}
	if v, ok := l.pick("dashboard.read_only"); ok {
		d.ReadOnly = l.bool(v)
	}
	if v, ok := l.pick("dashboard.max_age"); ok {
		d.MaxAge = l.duration(v, d.MaxAge, time.Second, 24*time.Hour)
	}
	l.each("dashboard.hide_payloads", `names of routes, or "*"`, func(_ value, name string) { d.HidePayloads = append(d.HidePayloads, name) })
	d.Token, d.ViewerToken = l.token("dashboard.token"), l.token("dashboard.viewer_token")
	if !d.Token.IsZero() && d.Token == d.ViewerToken {
		l.problems.add(origin{}, "dashboard.viewer_token", "is the same as the operators' token", "give viewers another one")
	}
	l.proxy(&d)
	return d
}

// proxy reads the settings for a proxy that logs users in.
func (l *loader) proxy(d *Dashboard) {
	const example = "addresses or networks, such as 10.0.0.7 or 10.0.0.0/24"
	l.each("dashboard.operators", `names of users, or "*"`, func(_ value, name string) { d.Operators = append(d.Operators, name) })
	l.each("dashboard.proxies", example, func(v value, text string) {
		if address, err := netip.ParseAddr(text); err == nil {
			text = fmt.Sprintf("%s/%d", address.Unmap(), address.Unmap().BitLen())
		}
		network, err := netip.ParsePrefix(text)
		if err != nil {
			l.bad(v, quote(v.shown)+" has an entry that is not an address", "write "+example)
		}
		d.Proxies = append(d.Proxies, network)
	})
	v, ok := l.pick("dashboard.user_header")
	if !ok {
		if d.Proxies != nil || d.Operators != nil {
			l.problems.add(origin{}, "dashboard.user_header", "is missing, but proxies or operators are set", "name the header in which the proxy sends the user")
		}
		return
	}
	if d.UserHeader = l.str(v, "X-Forwarded-User", "a header such as X-Forwarded-User"); !headerName.MatchString(d.UserHeader) {
		l.bad(v, quote(v.shown)+" is not the name of a header", "write only the name, such as X-Forwarded-User")
	}
	if d.Proxies == nil {
		l.bad(v, "needs dashboard.proxies, because anybody can send a header", "list the addresses of your proxies")
	}
}

// token reads a token, or the file that contains it.
func (l *loader) token(key string) Secret {
	const mend = "create one with: openssl rand -hex 24"
	for _, place := range l.places() {
		v, isText := place(key)
		from, isFile := place(key + "_file")
		switch {
		case isText && isFile:
			l.bad(from, "the token is given here and as "+v.at.String(), "keep one of the two")
			return Secret{}
		case isFile:
			name := l.str(from, "", "the path of a file that holds the token")
			if name == "" {
				return Secret{}
			}
			text, ok := l.secretFile(from, name, "token")
			v = value{at: from.at, setting: from.setting, text: clean.Trim(text), broken: !ok}
		case !isText:
			continue
		}
		v.shown, v.tag = "", "" // no message may show it, and it may look like a number
		token := l.str(v, "", "the token")
		if token != "" && len(token) < minToken {
			l.bad(v, fmt.Sprintf("the token has fewer than %d characters", minToken), mend)
		}
		return NewSecret(token)
	}
	return Secret{}
}

// lists are the settings with several values. Commas separate them. The file may also have a list.
var lists = []string{"dashboard.hide_payloads", "dashboard.proxies", "dashboard.operators"}

// keepList keeps a list of the file as one value with commas.
func (l *loader) keepList(n *yaml.Node, setting string) {
	all := l.tree.scalar(n, setting)
	if list := resolve(n); list.Kind == yaml.SequenceNode {
		if len(list.Content) == 0 {
			return
		}
		var texts, shown []string
		for _, entry := range list.Content {
			v := l.tree.scalar(entry, setting)
			text := l.str(v, "", "one value for each entry")
			texts, shown, all.broken = append(texts, text), append(shown, v.shown), all.broken || text == ""
		}
		all.tag, all.text, all.shown = "", strings.Join(texts, ","), strings.Join(shown, ", ")
	}
	l.file[setting] = all
}

// each calls add for each value of one of the lists.
func (l *loader) each(key, example string, add func(v value, text string)) {
	v, ok := l.pick(key)
	if !ok {
		return
	}
	list := l.str(v, "", example)
	for text := range strings.SplitSeq(list, ",") {
		if text = clean.Trim(text); text != "" {
			add(v, text)
		} else if list != "" { // as from "$A,$B", where a route that should be hidden is missing
			l.bad(v, "has an empty entry", "write "+example+", with one comma between two of them")
			return
		}
	}
}
