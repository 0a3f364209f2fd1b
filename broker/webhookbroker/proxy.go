package webhookbroker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/netfault"
)

// useProxy sends all requests through the URL's proxy, if it has one. The dialer then connects only
// to the proxy, so the guard checks the proxy's address.
func (p *Publisher) useProxy() error {
	text := p.url.Value(paramProxy)
	if text == "" {
		if p.url.Value(paramProxyLogin) != "" {
			return p.url.Wrong(paramProxyLogin, "needs "+paramProxy+"=")
		}
		return nil
	}
	proxy, err := url.Parse(text)
	if err != nil || proxy.Hostname() == "" || proxy.Port() == "" || !strings.EqualFold(strings.TrimSuffix(text, "/"), "http://"+proxy.Host) {
		// The text is not shown: it may have a password.
		return fmt.Errorf("the URL's %s is not http://HOST:PORT: for a login, put user:password into a file, and name that with %s=", paramProxy, paramProxyLogin)
	}
	host, _, _ := net.SplitHostPort(p.url.Addrs[0]) // the URL was checked
	forbidden := guard(p.cfg.Allow).checkHost(host)
	p.transport.Proxy = func(*http.Request) (_ *url.URL, err error) {
		if forbidden != nil {
			return nil, forbidden
		}
		to := *proxy
		if to.User, err = p.proxyLogin(); err != nil {
			return nil, &netfault.NoPassword{Err: err}
		}
		return &to, nil
	}
	p.transport.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, response *http.Response) error {
		status := response.StatusCode
		err := fmt.Errorf("the proxy answered %d %s", status, http.StatusText(status))
		switch {
		case status == http.StatusOK:
			return nil
		case status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests:
			return err
		}
		return &proxyRefusal{err}
	}
	return nil
}

// proxyRefusal is the error of a proxy that refuses our login, or the way to the receiver.
type proxyRefusal struct{ error }

// proxyLogin reads the login for the proxy. It returns nil if there is none.
func (p *Publisher) proxyLogin() (*url.Userinfo, error) {
	file := p.url.Value(paramProxyLogin)
	if file == "" {
		return nil, nil
	}
	data, err := clean.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("the URL's %s cannot be read: %w", paramProxyLogin, err)
	}
	line, err := clean.Line(data)
	user, password, both := strings.Cut(line, ":")
	if err != nil || !both {
		return nil, errors.New("the URL's " + paramProxyLogin + " must have one line, user:password")
	}
	return url.UserPassword(user, password), nil
}

// checkHost checks a host that a proxy will dial. The proxy looks up names itself, and may get
// another answer than we would. So only addresses and localhost can be checked.
func (g guard) checkHost(host string) error {
	if name := "." + strings.TrimSuffix(strings.ToLower(host), "."); strings.HasSuffix(name, ".localhost") {
		host = "127.0.0.1"
	}
	if address, err := netip.ParseAddr(host); err == nil {
		return g.check(address)
	}
	return nil
}
