package pooler

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// proxy stands before a server and hands each connection on, as the proxies of
// managed services do. They do not tell the client the number of the server's process.
type proxy struct {
	server *url.URL
	takes  []string // the parameters that a connection may begin with; nil: all
	pid    uint32   // what the client is told instead of the process number; 0: nothing
}

// takenByRDSProxy are what Amazon RDS Proxy lets a connection begin with: two that are
// needed, and six settings.
var takenByRDSProxy = []string{"user", "database", "application_name", "client_encoding", "DateStyle", "TimeZone", "extra_float_digits", "search_path"}

// url begins to listen and returns the database's URL by the proxy.
func (p proxy) url(t testing.TB, db string) string {
	t.Helper()
	server, err := url.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	p.server = server
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client)
		}
	}()
	by := *server
	by.Host = listener.Addr().String()
	query := by.Query()
	query.Set("sslmode", "disable")
	by.RawQuery = query.Encode()
	return by.String()
}

func (p proxy) serve(client net.Conn) {
	defer client.Close()
	startup, err := pgproto3.NewBackend(client, client).ReceiveStartupMessage()
	if err != nil {
		return
	}
	if begin, ok := startup.(*pgproto3.StartupMessage); ok && p.takes != nil {
		for name := range begin.Parameters {
			if !slices.Contains(p.takes, name) {
				refusal := pgproto3.ErrorResponse{Severity: "FATAL", Code: "0A000",
					Message: fmt.Sprintf("Feature not supported: RDS Proxy currently doesn’t support the option %s.", name)}
				if text, err := refusal.Encode(nil); err == nil {
					_, _ = client.Write(text) // who has gone needs no answer
				}
				return
			}
		}
	}
	server, err := net.Dial("tcp", p.server.Host)
	if err != nil {
		return
	}
	defer server.Close()
	text, err := startup.Encode(nil)
	if err == nil {
		_, err = server.Write(text)
	}
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client) // its end ends the other direction
		_ = server.Close()
	}()
	if p.begin(client, server) == nil {
		_, _ = io.Copy(client, server)
	}
}

// begin hands on what the server says until it is ready, but for its process number.
func (p proxy) begin(client io.Writer, server io.Reader) error {
	const backendKeyData, readyForQuery = 'K', 'Z'
	for {
		head := make([]byte, 5)
		if _, err := io.ReadFull(server, head); err != nil {
			return err
		}
		message := append(head, make([]byte, binary.BigEndian.Uint32(head[1:])-4)...)
		if _, err := io.ReadFull(server, message[5:]); err != nil {
			return err
		}
		if head[0] == backendKeyData {
			if p.pid == 0 {
				continue
			}
			binary.BigEndian.PutUint32(message[5:], p.pid)
		}
		if _, err := client.Write(message); err != nil || head[0] == readyForQuery {
			return err
		}
	}
}

// Amazon RDS Proxy takes few settings of a session, and says no in its own words.
func TestThroughRDSProxy(t *testing.T) {
	t.Parallel()
	url, owner := database(t)
	p := newPost(t, proxy{takes: takenByRDSProxy}.url(t, url), owner, "postrider")
	r := p.relay()
	p.enqueue(20)
	p.arrive()
	r.Stop()
	p.once()
	p.db += "&statement_timeout=5000"
	if code, _, stderr := p.try("status"); code != 2 || !strings.Contains(stderr, "statement_timeout") || !strings.Contains(stderr, "ALTER ROLE") {
		t.Errorf("with a setting that it refuses: exit code %d: %s", code, stderr)
	}
}

// A proxy that hands each connection on is no pooler, though the process number that
// it tells is its own: messages stream through it, and it will do as direct_database.
func TestProxyThatIsNoPooler(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t).URL("postgres") // of its own: the making of a slot waits for everybody's transactions
	by := proxy{pid: 4711}.url(t, server)
	p := newPost(t, by, connect(t, server), "postrider")
	p.run("migrate", "up", "--direct-database", by)
	r := p.relay("--source", "wal")
	r.Said("streaming the write-ahead log")
	p.enqueue(20)
	p.arrive()
	r.Stop()
	p.once()
}
