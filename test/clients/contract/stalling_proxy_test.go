//go:build unix

package contract

import (
	"net"
	"net/url"
	"regexp"
	"sync"
	"testing"

	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/programs"
)

// stallingProxy leads to a database. A connection that has stalled carries nothing more, not even its
// end, so the server keeps its session.
type stallingProxy struct {
	url string

	mu      sync.Mutex
	target  string
	links   []*link
	trigger *regexp.Regexp // nil once it has matched
}

type link struct {
	client, server net.Conn
	traffic        []byte // the latest in both directions, while there is a trigger
	stalled        bool
}

// trafficWindow is the number of bytes in which a trigger must match.
const trafficWindow = 4096

func newStallingProxy(t *testing.T, database string) *stallingProxy {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	p := &stallingProxy{url: dbgate.At(t, database, listener.Addr().String()), target: must(url.Parse(database)).Host}
	var accepting, carrying sync.WaitGroup
	accepting.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.mu.Lock()
			target := p.target
			p.mu.Unlock()
			server, err := net.Dial("tcp", target)
			if err != nil {
				_ = client.Close()
				continue
			}
			l := &link{client: client, server: server}
			p.mu.Lock()
			p.links = append(p.links, l)
			p.mu.Unlock()
			carrying.Go(func() { p.carry(l, client, server) })
			carrying.Go(func() { p.carry(l, server, client) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		accepting.Wait()
		for _, l := range p.links {
			_, _ = l.client.Close(), l.server.Close()
		}
		carrying.Wait()
	})
	return p
}

func (p *stallingProxy) carry(l *link, from, to net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if p.passes(l, buffer[:n]) {
			_, _ = to.Write(buffer[:n]) // the other direction notices a failure
			if err != nil {
				_ = to.Close()
			}
		}
		if err != nil {
			return
		}
	}
}

func (p *stallingProxy) passes(l *link, data []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.trigger != nil && !l.stalled {
		l.traffic = append(l.traffic[max(len(l.traffic)-trafficWindow, 0):], data...)
		if p.trigger.Match(l.traffic) {
			l.stalled, p.trigger = true, nil
		}
	}
	return !l.stalled
}

// stallAt stalls the next connection whose traffic matches. The data that completes the match is lost.
func (p *stallingProxy) stallAt(pattern string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trigger = regexp.MustCompile("(?s)" + pattern)
	for _, l := range p.links {
		l.traffic = nil
	}
}

func (p *stallingProxy) hasStalled() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return programs.Unless(p.trigger == nil, "no connection has matched %v", p.trigger)
}

// resetStalled ends the stalled connections. Their clients get a TCP reset, as from a server that closes with unread data.
func (p *stallingProxy) resetStalled() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		if l.stalled {
			_ = l.client.(*net.TCPConn).SetLinger(0)
			_, _ = l.client.Close(), l.server.Close()
		}
	}
}

// failOver stalls the connections that are open, and leads new ones to another server.
func (p *stallingProxy) failOver(database string) {
	p.mu.Lock()
	p.target = must(url.Parse(database)).Host
	p.mu.Unlock()
	p.stallAll()
}

// stallAll stalls the connections that are open.
func (p *stallingProxy) stallAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		l.stalled = true
	}
}
