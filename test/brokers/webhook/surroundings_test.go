package webhook

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/programs"
)

// A changed value needs no restart. No error shows a value, even if the receiver repeats it.
func TestFixedHeaders(t *testing.T) {
	t.Parallel()
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if key := r.Header.Get("X-Api-Key"); key != "right: one" {
			http.Error(w, key+" "+strings.TrimPrefix(r.Header.Get("Authorization"), "Token "), http.StatusUnauthorized)
		}
	})
	file := newFile(t, "X-Api-Key: SECRET-key", "Authorization: Token SECRET-token")
	p := open(t, s.to("/", "headers_file="+file))
	brokertest.Refused(t, p, "SECRET", "401", "[redacted] [redacted]")

	write(t, file, "\ufeff# since May\r", " x-api-key :  right: one \r", "", "User-Agent: shop")
	brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	if h := s.got()[len(s.got())-1].header; h.Get("User-Agent") != "shop" || h.Get("Authorization") != "" || h.Get("Webhook-Signature") == "" {
		t.Errorf("the headers: %v", h)
	}
	for text, want := range map[string]string{
		"": "no header", "SECRET": "line 1 is not", "A: 1\nSECRET key: 1": "line 2 is not", "A:": "line 1 is not", "A: SECRET\x01": "control character",
		`A: "SECRET"` + "\nWebhook-Id: 1": "sets Webhook-Id itself", "content-length: 1": "sets Content-Length itself",
	} {
		write(t, file, text)
		brokertest.Refused(t, p, "SECRET", "headers_file", want)
	}
	write(t, file, "Authorization: Token SECRET")
	contains(t, postrider(t, 2, "webhook", "test", s.to("/", "headers_file="+file, "password_file="+file)), "remove one of the two")
}

// proxyTo starts a proxy that wants a login, and passes everything on to one server.
func proxyTo(t *testing.T, to *server) *server {
	address := to.Listener.Addr().String()
	forward := &httputil.ReverseProxy{Transport: to.Client().Transport, Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Host = address }}
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch login := r.Header.Get("Proxy-Authorization"); {
		case login != "Basic "+base64.StdEncoding.EncodeToString([]byte("shop:right@one")):
			http.Error(w, login, http.StatusProxyAuthRequired)
		case strings.HasPrefix(r.Host, "down.test"):
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Method != http.MethodConnect:
			forward.ServeHTTP(w, r)
		default:
			far, err := net.Dial("tcp", address)
			if err != nil {
				t.Error(err)
				return
			}
			defer far.Close()
			near, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer near.Close()
			fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
			go func() { _, _ = io.Copy(far, near); _ = far.Close() }()
			_, _ = io.Copy(near, far)
		}
	})
}

// Only the proxy knows the receiver's name.
func TestProxy(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"http", "https"} {
		s, trust := newServer(t, "127.0.0.1:0", nil), ""
		if s.EnableHTTP2 = true; scheme == "https" {
			files, err := certs.Write(t.TempDir())
			must(t, err)
			pair, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
			must(t, err)
			s.TLS, trust = &tls.Config{Certificates: []tls.Certificate{pair}}, "&server_name="+certs.ServerName+"&ca_file="+files.CA
			s.StartTLS()
		} else {
			s.Start()
		}
		proxy, login := proxyTo(t, s), newFile(t, "shop:SECRET-password")
		to := func(host string) string {
			return scheme + "://" + host + "/hook#signed=false&proxy=" + proxy.URL + "&proxy_login_file=" + login + trust
		}
		const allow = "&allow=127.0.0.1"
		p := open(t, to("hooks.test")+allow)
		brokertest.Refused(t, p, base64.StdEncoding.EncodeToString([]byte("shop:SECRET-password")), "407")
		if scheme == "https" {
			brokertest.CheckFails(t, p, brokertest.Halted, "the proxy answered 407")
		}
		write(t, login, "shop:right@one")
		brokertest.Check(t, p)
		brokertest.Publish(t, p, brokertest.Orders(t, 3)...)
		if got := s.got(); len(got) != 3 || got[0].uri != "/hook" || got[0].header.Get("Proxy-Authorization") != "" {
			t.Errorf("%s: the receiver has got %v", scheme, got)
		}
		want := map[string]brokertest.Class{"http": brokertest.Unavailable, "https": brokertest.Unreached}[scheme]
		brokertest.Wants(t, send(t, open(t, to("down.test")+allow), 1), want, "503")

		// The guard checks the proxy's address, and a receiver's that the URL itself has.
		// This needs a new proxy, because spare connections of the publishers above can still arrive.
		proxy = proxyTo(t, s)
		brokertest.Wants(t, send(t, open(t, to("hooks.test")), 1), brokertest.ShutOut, "allow=127.0.0.1")
		other := newServer(t, "127.0.0.2:0", nil)
		other.Start()
		private := open(t, to(other.Listener.Addr().String())+allow)
		brokertest.Wants(t, send(t, private, 1), brokertest.ShutOut, "allow=127.0.0.2")
		brokertest.CheckFails(t, private, brokertest.Halted, "allow=127.0.0.2")
		if n := len(proxy.got()); n > 0 {
			t.Errorf("%s: the proxy has got %d requests that the guard refuses", scheme, n)
		}
	}
}

// renegotiating asks for the client's certificate after it has read a request. Go's server cannot.
const renegotiating = `
const read = i => require('fs').readFileSync(process.argv[i])
const server = require('https').createServer({cert: read(1), key: read(2), ca: read(3), maxVersion: 'TLSv1.2'}, (request, response) => {
  request.resume().on('end', () => request.socket.renegotiate({requestCert: true}, () => {
    response.writeHead(request.socket.getPeerCertificate().subject ? 204 : 403).end()
  }))
}).listen(0, '127.0.0.1', () => console.log(server.address().port))
process.stdin.resume().on('end', () => process.exit())
`

func TestRenegotiation(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs Node.js")
	}
	files, err := certs.Write(t.TempDir())
	must(t, err)
	node := exec.Command("node", "-e", renegotiating, files.ServerCert, files.ServerKey, files.CA)
	node.Stderr = t.Output()
	in, err := node.StdinPipe()
	must(t, err)
	out, err := node.StdoutPipe()
	must(t, err)
	must(t, node.Start())
	t.Cleanup(func() { _ = in.Close(); _ = node.Wait() })
	port, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)

	to := fmt.Sprintf("https://127.0.0.1:%s/#signed=false&timeout=5m&allow=127.0.0.1&ca_file=%s&cert_file=%s&key_file=%s",
		strings.TrimSpace(port), files.CA, files.ClientCert, files.ClientKey)
	p := open(t, to)
	brokertest.Wants(t, send(t, p, 1), brokertest.Halted, "renegotiate=true")
	contains(t, brokertest.Check(t, p).Unknown, "renegotiate=true")
	p = open(t, to+"&renegotiate=true")
	for range 2 { // on one connection
		brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	}
}

// A server of HTTP/2 cannot renegotiate, so it tells the client to use HTTP/1.1.
func TestServerThatWantsHTTP11(t *testing.T) {
	t.Parallel()
	files, err := certs.Write(t.TempDir())
	must(t, err)
	pair, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
	must(t, err)
	s := newServer(t, "127.0.0.1:0", nil)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2", "http/1.1"}}
	s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){"h2": func(_ *http.Server, conn *tls.Conn, _ http.Handler) {
		frames := http2.NewFramer(conn, conn)
		_, err := io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface)))
		for err = errors.Join(err, frames.WriteSettings()); err == nil; {
			var frame http2.Frame
			if frame, err = frames.ReadFrame(); err == nil && frame.Header().Type == http2.FrameHeaders {
				err = frames.WriteRSTStream(frame.Header().StreamID, http2.ErrCodeHTTP11Required)
			}
		}
	}}
	s.StartTLS()
	brokertest.Wants(t, send(t, open(t, s.to("/", "ca_file="+files.CA)), 1), brokertest.Halted, "renegotiate=true")
	brokertest.Publish(t, open(t, s.to("/", "ca_file="+files.CA, "renegotiate=true")), brokertest.Orders(t, 1)...)
}

// The relay does not wait for the first message to say it.
func TestPrivateAddressIsReportedAtTheStart(t *testing.T) {
	t.Parallel()
	s, db := serve(t, nil), "sqlite:"+filepath.Join(t.TempDir(), "shop.db")
	postrider(t, 0, "migrate", "up", "--db", db)
	relay := programs.Start(t, programs.Environment(t), programs.Postrider, "relay", "--db", db, "--to", s.URL+"#signed=false", "--http", "off")
	brokertest.Until(t, "the log says what to add", func() bool { return strings.Contains(relay.Output.String(), "add allow=127.0.0.1") })
	relay.Stop()
}
