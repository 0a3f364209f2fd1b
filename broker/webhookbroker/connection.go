package webhookbroker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/brokerurl"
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
			return nil, &netconn.NoPassword{Err: err}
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

// allowRenegotiation lets the receiver repeat the handshake of TLS 1.2, if the URL says so. Some
// servers ask for the client's certificate in this way, after they have seen the path.
func (p *Publisher) allowRenegotiation() error {
	var allowed bool
	if err := brokerurl.Read(p.url.URL, paramRenegotiate, "true or false", strconv.ParseBool, &allowed); err != nil || !allowed {
		return err
	}
	if !p.url.TLS {
		return p.url.Wrong(paramRenegotiate, "needs https://")
	}
	if cfg := p.transport.TLSClientConfig; cfg != nil { // nil: its files are wrong, and that is reported
		cfg.Renegotiation = tls.RenegotiateFreelyAsClient
	}
	p.transport.Protocols = new(http.Protocols)
	p.transport.Protocols.SetHTTP1(true) // HTTP/2 forbids renegotiation
	return nil
}

const (
	noRenegotiation = tls.AlertError(100)
	http11Required  = 0xd // an error code of HTTP/2
)

// streamError has the fields of net/http's error for a stream of HTTP/2, which errors.As copies.
type streamError struct {
	StreamID uint32
	Code     uint32
	Cause    error
}

func (streamError) Error() string { return "stream error" }

// wrongSetting explains the error of a request that cannot succeed with this URL. It returns nil
// for all other errors.
func wrongSetting(err error) error {
	if forbidden, ok := errors.AsType[*forbiddenAddress](err); ok {
		return forbidden
	}
	if refusal, ok := errors.AsType[*proxyRefusal](err); ok {
		return refusal
	}
	// crypto/tls does not export the type of the alerts that it sends.
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "local error" && alert.Err.Error() == noRenegotiation.Error() {
		return fmt.Errorf("the receiver requires a TLS renegotiation, usually to get the client's certificate: add %s=true after the URL's #", paramRenegotiate)
	}
	if stream, ok := errors.AsType[streamError](err); ok && stream.Code == http11Required {
		return fmt.Errorf("the receiver requires HTTP/1.1, usually for a TLS renegotiation: add %s=true after the URL's #", paramRenegotiate)
	}
	return nil
}
