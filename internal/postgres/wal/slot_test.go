package wal_test

import (
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// awaitNoSlot waits until the server has none, so that it can forget its log.
func (r *rig) awaitNoSlot() {
	r.t.Helper()
	r.eventually("drop the slot", func() error {
		if slots := r.text(`SELECT coalesce(string_agg(slot_name, ', '), '') FROM pg_replication_slots`); slots != "" {
			return fmt.Errorf("there is %s", slots)
		}
		return nil
	})
}

// deadConn is a connection whose network is gone: nothing comes, and what is written is lost.
type deadConn struct {
	net.Conn
	cut <-chan struct{}
}

func (d deadConn) Read(p []byte) (int, error) {
	n, err := d.Conn.Read(p)
	select {
	case <-d.cut:
		return 0, net.ErrClosed
	default:
		return n, err
	}
}

func (d deadConn) Write(p []byte) (int, error) {
	select {
	case <-d.cut:
		return len(p), nil
	default:
		return d.Conn.Write(p)
	}
}

// Close leaves the server's end open, as a node does that is gone.
func (d deadConn) Close() error {
	select {
	case <-d.cut:
		return nil
	default:
		return d.Conn.Close()
	}
}

// However the last relay ends, it leaves no slot behind, for which the server would
// keep its log for ever.
func TestNoSlotStays(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	s, stop := r.startStream(nil)
	r.awaitStreaming(s)
	stop()
	r.awaitNoSlot()

	cut := make(chan struct{})
	s, stop = r.startStream(func(c *wal.Config) {
		dial := c.Conn.DialFunc
		c.Conn.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			select {
			case <-cut:
				return nil, net.ErrClosed
			default:
			}
			conn, err := dial(ctx, network, address)
			if err == nil {
				t.Cleanup(func() { _ = conn.Close() })
			}
			return deadConn{conn, cut}, err
		}
	})
	r.awaitStreaming(s)
	close(cut) // without a word to the server
	stop()
	r.awaitNoSlot()
}

// A permanent slot would fill the disk. The stream says how to drop it, and begins once it is gone.
func TestAPermanentSlotIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.exec(`SELECT pg_create_logical_replication_slot($1, 'pgoutput')`, slotOfPostgres)
	s, stop := r.startStream(func(*wal.Config) {})
	st := r.awaitState(s, wal.Refused, "slot "+slotOfPostgres+" is permanent and unused")
	stop()
	r.exec(st.Remedy)
	r.awaitNoSlot()
	s, _ = r.startStream(func(*wal.Config) {})
	r.awaitStreaming(s)
}

// A stream that is not to make the publication says how to, and begins once it is there.
func TestOnlyWhatIsPublished(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	modest := func(c *wal.Config) { c.PublishedOnly = true }
	s, stop := r.startStream(modest)
	st := r.awaitState(s, wal.Refused, "publication postrider does not exist")
	stop()
	r.awaitNoSlot()
	r.exec(st.Remedy)
	s, _ = r.startStream(modest)
	r.awaitStreaming(s)
}
