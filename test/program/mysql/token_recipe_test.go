package mysql_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/test/internal/certs"
)

func tokenConnector(address string, roots *x509.CertPool, token func(context.Context) (string, error)) (driver.Connector, error) {
	config := mysql.NewConfig()
	config.User, config.Net, config.Addr, config.DBName = "shop", "tcp", address, "shop"
	config.TLS = &tls.Config{RootCAs: roots} // verifies the certificate and the host name
	config.AllowCleartextPasswords = true
	err := config.Apply(mysql.BeforeConnect(func(ctx context.Context, c *mysql.Config) (err error) {
		c.Passwd, err = token(ctx)
		return err
	}))
	if err != nil {
		return nil, err
	}
	return mysql.NewConnector(config) // for sql.OpenDB
}

func TestTheTokenRecipe(t *testing.T) {
	t.Parallel()
	s := shop{T: t}
	read := func(file string) string {
		data, err := os.ReadFile(file)
		s.must(err)
		return string(data)
	}
	recipe := regexp.MustCompile("func tokenConnector[^`]+").FindString(read("../../../docs/operate/logins.md"))
	if recipe == "" || !strings.Contains(read("token_recipe_test.go"), recipe) {
		t.Errorf("the manual has another recipe:\n%s", recipe)
	}
	files, err := certs.Write(t.TempDir())
	s.must(err)
	certificate, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
	s.must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	defer listener.Close()
	for ca, want := range map[string]string{files.CA: "token", files.OtherCA: ""} {
		received := make(chan string, 1)
		go func() { received <- askForToken(listener, certificate) }()
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(read(ca)))
		connector, err := tokenConnector(listener.Addr().String(), roots, func(context.Context) (string, error) { return "token", nil })
		s.must(err)
		conn, err := connector.Connect(t.Context())
		if err == nil {
			_ = conn.Close()
		}
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		if got := <-received; got != want || untrusted != (want == "") || err != nil && !untrusted {
			t.Errorf("the server got %q, want %q: %v", got, want, err)
		}
	}
}

// askForToken authenticates one client with mysql_clear_password, as RDS and Azure do with their own
// server plugins. It returns "" if the client gives up.
func askForToken(listener net.Listener, certificate tls.Certificate) string {
	conn, err := listener.Accept()
	if err != nil {
		return ""
	}
	defer conn.Close()
	send := func(sequence byte, packet string) {
		_, _ = conn.Write(append([]byte{byte(len(packet)), 0, 0, sequence}, packet...))
	}
	receive := func() string {
		var header [4]byte
		_, _ = io.ReadFull(conn, header[:])
		packet, _ := io.ReadAll(io.LimitReader(conn, int64(header[0])|int64(header[1])<<8))
		return string(packet)
	}
	const capabilities = "\x09\x8a\x2d\x02\x00\x08\x00" // protocol 4.1, TLS and plugins, around the character set and status
	send(0, "\x0a8.4.0\x00\x01\x00\x00\x0012345678\x00"+capabilities+"\x15"+strings.Repeat("\x00", 10)+"123456789012\x00mysql_native_password\x00")
	receive() // the request for TLS
	conn = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{certificate}})
	receive() // the user
	send(3, "\xfemysql_clear_password\x00")
	token := strings.TrimSuffix(receive(), "\x00")
	send(5, "\x00\x00\x00\x02\x00\x00\x00") // OK
	return token
}
