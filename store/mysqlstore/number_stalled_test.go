package mysqlstore

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
)

// stallingConn calls stall before it sends a COMMIT.
type stallingConn struct {
	net.Conn
	stall func()
}

func (c stallingConn) Write(packet []byte) (int, error) {
	if bytes.Contains(packet, []byte("\x03COMMIT")) { // 3 is COM_QUERY
		c.stall()
	}
	return c.Conn.Write(packet)
}

// stall starts a pass that freezes with all its locks. The server waits for it for some seconds.
// The function that stall returns wakes the pass, and returns its error.
func (r *numberRig) stall(seconds int64) (wake func() error) {
	frozen, woken, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	config := r.config.Clone()
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return stallingConn{conn, func() { close(frozen); <-woken }}, err
	}
	e := r.open(config)
	e.connector.patience.Store(seconds)
	go func() {
		_, _, err := e.numberer.pass(r.ctx)
		ended <- err
	}()
	select {
	case <-frozen:
	case err := <-ended:
		r.t.Fatalf("the pass ended before its COMMIT: %v", err)
	}
	wake = sync.OnceValue(func() error { close(woken); return <-ended })
	r.t.Cleanup(func() { _ = wake() })
	return wake
}

func TestStalledNumbererBlocksNoProducer(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		run(put("first"), "BEGIN", put("undone"), "ROLLBACK", put("second"))
		wake := r.stall(600)
		for _, level := range producerLevels {
			run(level, "BEGIN", put("new"), "COMMIT")
		}
		// A slow producer has drawn an arrival inside the batch.
		run("INSERT INTO postrider_outbox (arrival, topic, payload) VALUES (2, 't', 'slow')")
		r.moves(0, 0)
		r.must(wake())
		r.equal(r.numbered(0), "first", "second", "slow", "new", "new")
	})
}

func TestServerEndsAStalledNumberer(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		t.Parallel()
		run, _ := r.session()
		run(put("a", "b"))
		wake := r.stall(longestPatience)
		run(put("c"))
		r.equal(r.numbered(0), "a", "b", "c")
		if wake() == nil {
			t.Error("the stalled pass has committed after another one had moved its messages")
		}
		r.moves(0, 3)
	})
}
