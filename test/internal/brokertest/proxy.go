package brokertest

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/Shopify/toxiproxy/v2/toxics"
	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/postrider/postrider/internal/servers/reserve"
)

// Proxy is a way to a server that tests make fail.
type Proxy struct {
	*toxiproxy.Proxy
	t testing.TB
}

// NewProxy leads to the server at addr until the test ends.
func NewProxy(t testing.TB, addr string) *Proxy {
	t.Helper()
	// Between Stop and Start, any other socket could take a port that the system has chosen.
	ports, err := reserve.Ports(1)
	if err != nil {
		t.Fatal(err)
	}
	listen := fmt.Sprint("127.0.0.1:", ports[0])
	p := toxiproxy.NewProxy(toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()), "server", listen, addr)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	return &Proxy{p, t}
}

// Leaks is goleak.Find without the goroutines that a Proxy can leave behind when it cuts a connection.
func Leaks(options ...goleak.Option) error {
	for _, function := range []string{".(*ToxicLink).read", ".(*ToxicLink).write", "/toxics.(*ToxicStub).Run"} {
		options = append(options, goleak.IgnoreAnyFunction("github.com/Shopify/toxiproxy/v2"+function))
	}
	return goleak.Find(options...)
}

// Swallow has nothing more come from the server, without a word, until end is called,
// which ends the connections there are.
func (p *Proxy) Swallow() (end func()) { return p.toxic("downstream", "timeout", `{"timeout": 0}`) }

// Slow delays what comes from the server, until end is called.
func (p *Proxy) Slow(late time.Duration) (end func()) {
	return p.toxic("downstream", "latency", fmt.Sprintf(`{"latency": %d}`, late.Milliseconds()+1))
}

// Drop has nothing more get to the server, like Swallow.
func (p *Proxy) Drop() (end func()) { return p.toxic("upstream", "timeout", `{"timeout": 0}`) }

// Cut has connections end once so many bytes have come from the server.
func (p *Proxy) Cut(bytes int) (end func()) {
	return p.toxic("downstream", "limit_data", fmt.Sprintf(`{"bytes": %d}`, bytes))
}

// CutAt has a connection end when such a text is sent by it, before the server gets it.
func (p *Proxy) CutAt(text string) (end func()) {
	toxics.Register("cut_at", new(cutAt))
	return p.toxic("upstream", "cut_at", fmt.Sprintf(`{"text": %q}`, base64.StdEncoding.EncodeToString([]byte(text))))
}

// cutAt looks for a text that is sent at once.
type cutAt struct{ Text []byte }

// Pipe implements toxics.Toxic.
func (c *cutAt) Pipe(stub *toxics.ToxicStub) {
	for {
		select {
		case <-stub.Interrupt:
			return
		case chunk := <-stub.Input:
			if chunk == nil || bytes.Contains(chunk.Data, c.Text) {
				stub.Close()
				return
			}
			stub.Output <- chunk
		}
	}
}

func (p *Proxy) toxic(stream, kind, attributes string) (end func()) {
	p.t.Helper()
	text := fmt.Sprintf(`{"name": %q, "type": %q, "stream": %q, "attributes": %s}`, kind, kind, stream, attributes)
	if _, err := p.Toxics.AddToxicJson(strings.NewReader(text)); err != nil {
		p.t.Fatal(err)
	}
	return sync.OnceFunc(func() {
		if err := p.Toxics.RemoveToxic(context.Background(), kind); err != nil {
			p.t.Error(err)
		}
	})
}
