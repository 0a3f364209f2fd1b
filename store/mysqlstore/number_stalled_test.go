package mysqlstore

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// watchedConn shows each request to a function before it sends it.
type watchedConn struct {
	net.Conn
	before func(request string)
}

func (c watchedConn) Write(packet []byte) (int, error) {
	c.before(string(packet))
	return c.Conn.Write(packet)
}

func (r *numberRig) openWatched(before func(request string)) *engine {
	config := r.config.Clone()
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return watchedConn{conn, before}, err
	}
	return r.open(config)
}

// stall starts a pass that freezes with all its locks. The server waits for it for some seconds.
// The function that stall returns wakes the pass, and returns its error.
func (r *numberRig) stall(seconds int64) (wake func() error) {
	frozen, woken, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	e := r.openWatched(func(request string) {
		if strings.Contains(request, "\x03COMMIT") { // 3 is COM_QUERY
			close(frozen)
			<-woken
		}
	})
	e.connector.patience.Store(seconds)
	go func() {
		_, _, err := e.sequencer.pass(r.ctx)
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

func TestStalledSequencerBlocksNoProducer(t *testing.T) {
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

func TestServerEndsAStalledSequencer(t *testing.T) {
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

func TestNumberingSparesTheServer(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		var requests int
		r.sequencer = r.openWatched(func(request string) {
			if requests++; strings.Contains(request, batchColumns) {
				time.Sleep(2 * slowList) // as behind an old snapshot
			}
		}).sequencer
		run, _ := r.session()
		run(put(slices.Repeat([]string{"x"}, usualBatch+1)...))
		var last int64
		for _, want := range []struct {
			moved, requests int
			rests           bool
		}{{usualBatch, 5, false}, {1, 4, true}, {0, 1, false}} {
			requests, last = 0, last+int64(want.moved)
			r.moves(want.moved, last)
			if rest := r.takeRest(); requests != want.requests || (rest > 0) != want.rests {
				t.Errorf("a pass made %d requests and asks for a pause of %v, want %+v", requests, rest, want)
			}
		}
	})
}
