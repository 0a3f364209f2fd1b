package frozen

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/test/internal/dbgate"
)

// statement is one that a client has sent, without its numbers.
type statement struct {
	before, text string // before is the one before it in its transaction or request
}

// verdict says what the proxy does with a statement.
type verdict int

const (
	pass         verdict = iota
	freezeAfter          // the server gets the statement, and the Sync if that comes next
	freezeWithin         // the server gets the statement, but no Sync
)

// proxy passes PostgreSQL's protocol on, until a verdict freezes it. Then it reads nothing more from
// either side, and keeps its connections open, as the kernel of a frozen client does. The messages are
// in PostgreSQL's documentation, "Message Formats".
type proxy struct {
	url    string
	frozen atomic.Bool

	mu    sync.Mutex // also makes the calls of judge follow each other
	judge func(statement) verdict
	conns []net.Conn
}

func newProxy(t *testing.T, database string, judge func(statement) verdict) *proxy {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	at := must(url.Parse(database))(t)
	p := &proxy{url: with(t, dbgate.At(t, database, l.Addr().String()), "sslmode", "disable"), judge: judge}
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", at.Host)
			if err != nil {
				_ = client.Close()
				continue
			}
			p.mu.Lock()
			p.conns = append(p.conns, client, server)
			p.mu.Unlock()
			var idle atomic.Bool
			go p.until(client, func() error { return p.answers(client, server, &idle) })
			go p.until(server, func() error { return p.requests(server, client, &idle) })
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, c := range p.conns {
			_ = c.Close()
		}
	})
	return p
}

// until passes the end of one direction on, unless the proxy is frozen.
func (p *proxy) until(to net.Conn, forward func() error) {
	if _ = forward(); !p.frozen.Load() {
		_ = to.Close()
	}
}

// read returns one message. head is the length of its type: 0 for the first one of a client, else 1.
func read(r *bufio.Reader, head int) ([]byte, error) {
	start, err := r.Peek(head + 4)
	if err != nil {
		return nil, err
	}
	m := make([]byte, head+int(binary.BigEndian.Uint32(start[head:])))
	_, err = io.ReadFull(r, m)
	return m, err
}

// answers sets idle when the server is outside a transaction.
func (p *proxy) answers(client, server net.Conn, idle *atomic.Bool) error {
	for r := bufio.NewReader(server); ; {
		m, err := read(r, 1)
		if err != nil || p.frozen.Load() {
			return err
		}
		if m[0] == 'Z' && m[5] == 'I' {
			idle.Store(true)
		}
		if _, err := client.Write(m); err != nil {
			return err
		}
	}
}

var numbers = regexp.MustCompile(`\d+`)

func (p *proxy) requests(server, client net.Conn, idle *atomic.Bool) error {
	r, prepared := bufio.NewReader(client), map[string]string{}
	var text string
	var last statement
	for head := 0; ; head = 1 {
		m, err := read(r, head)
		if err != nil || p.frozen.Load() {
			return err
		}
		v := pass
		switch fields := bytes.SplitN(m[head+4:], []byte{0}, 3); m[0] {
		case 'P':
			prepared[string(fields[0])] = string(fields[1])
			// A lease renewal moves the cursor row, and a settle by ctid then locks nothing. Without that
			// condition, a frozen settle always holds its lock. Both texts have the same length.
			m = bytes.Replace(m, []byte("AND ctid = $13::text::tid"), []byte("AND $13::text IS NOT NULL"), 1)
		case 'B':
			text = prepared[string(fields[1])]
		case 'Q':
			text = string(fields[0])
			fallthrough
		case 'E':
			if idle.Swap(false) {
				last = statement{}
			}
			last = statement{last.text, numbers.ReplaceAllString(strings.Join(strings.Fields(text), " "), "N")}
			p.mu.Lock()
			if v = p.judge(last); v != pass {
				p.frozen.Store(true)
			}
			p.mu.Unlock()
		}
		if v == freezeAfter && m[0] == 'E' {
			if next, err := read(r, 1); err == nil && next[0] == 'S' {
				m = append(m, next...)
			}
		}
		if _, err := server.Write(m); err != nil || v != pass {
			return err
		}
	}
}
