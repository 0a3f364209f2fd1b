package mysqlstore_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/idletest"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/mysqlstore"
)

// observedConn counts statements, and gives them this process's time. Fake time stands still while it waits for the server.
type observedConn struct {
	net.Conn
	statements *atomic.Int64
}

// Write gets whole packets: https://dev.mysql.com/doc/dev/mysql-server/latest/page_protocol_basic_packets.html
func (c observedConn) Write(packet []byte) (int, error) {
	const headerBytes, comQuery = 4, 3
	sequence, payload := packet[headerBytes-1], packet[headerBytes:]
	if sequence != 0 || payload[0] != comQuery {
		return c.Conn.Write(packet)
	}
	c.statements.Add(int64(1 + bytes.Count(bytes.TrimRight(payload, ";"), []byte(";"))))
	now := time.Now().UTC().Format("TIMESTAMP '2006-01-02 15:04:05.000000'")
	payload = bytes.ReplaceAll(payload, []byte("utc_timestamp(6)"), []byte(now))
	_, err := c.Conn.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...))
	return len(packet), err
}

// prepareObserved migrates a database. The function that it returns is for fake time.
func prepareObserved(t *testing.T, f mysqltest.Flavor) func(*testing.T) idletest.Fixture {
	config := mysqltest.Database(t, f)
	if err := mysqlstore.Migrate(t.Context(), mysqltest.Open(t, config), mysqlstore.Options{Shards: idletest.Shards}); err != nil {
		t.Fatal(err)
	}
	counted := func(statements *atomic.Int64) *mysql.Config {
		observed := config.Clone()
		observed.DialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
			conn, err := net.Dial(network, address) // the context's deadline is in fake time
			return observedConn{conn, statements}, err
		}
		return observed
	}
	return func(t *testing.T) idletest.Fixture {
		statements := new(atomic.Int64)
		s, app := openStore(t, counted(statements)), mysqltest.Open(t, counted(new(atomic.Int64)))
		return idletest.Fixture{Store: s, Admin: s.Admin(), DB: app, Inserter: mysqlstore.SQL{}, Statements: statements}
	}
}

func TestIdle(t *testing.T) {
	testsize.Slow(t)
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		idletest.Run(t, 15, func(t *testing.T) func(*testing.T) idletest.Fixture { return prepareObserved(t, f) })
	})
}

func TestPassesPauseOnlyBetweenLightTrafficAndABacklog(t *testing.T) {
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		open := prepareObserved(t, f)
		synctest.Test(t, func(t *testing.T) {
			fixture := open(t)
			r := &leaseRig{T: t, db: fixture.DB}
			waiting := func() (n int) {
				r.check(r.db.QueryRow(`SELECT count(*) FROM postrider_outbox`).Scan(&n))
				return n
			}
			_, err := fixture.Store.Look(t.Context(), storage.Member{Owner: "test"}, time.Hour) // it starts the sequencer
			r.check(err)
			// numberedAfter returns how long new messages wait. It returns in the sequencer's next pause.
			numberedAfter := func(messages int) time.Duration {
				synctest.Wait()
				r.enqueue(messages, "'k'")
				began := time.Now()
				for waiting() > 0 {
					time.Sleep(time.Millisecond)
					synctest.Wait()
				}
				return time.Since(began)
			}
			numberedAfter(3)
			for _, step := range []struct {
				after    string
				messages int
				want     time.Duration
			}{{"a few messages", 20, time.Millisecond}, {"twenty", 128, 4 * time.Millisecond}, {"a full batch", 1, time.Millisecond}} {
				if got := numberedAfter(step.messages); got != step.want {
					t.Errorf("after %s, the next pass came in %v, want %v", step.after, got, step.want)
				}
			}
		})
	})
}
