package wal

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/postrider/postrider/internal/postgres"
)

const (
	// senderTimeout is how long a relay may be silent before the server closes its
	// connection. Then another relay can stream.
	senderTimeout = 10 * time.Second
	// confirmEvery is the pause between two reports to the server. Each report asks for an
	// answer.
	confirmEvery = time.Second
	// pollAfterSilence is how long the server may be silent before the relay polls instead.
	// After giveUpAfterSilence the connection is given up. A server that decodes a large
	// transaction may be silent for a while.
	pollAfterSilence, giveUpAfterSilence = 3 * time.Second, time.Minute
	// writeTimeout limits one report. finishTimeout limits the end of the stream.
	writeTimeout, finishTimeout = 5 * time.Second, time.Second
	// pollAboveDelay and streamBelowDelay are the times from a transaction's commit to its
	// arrival. Above pollAboveDelay the relay polls instead. Below streamBelowDelay the stream
	// feeds the leases again.
	pollAboveDelay, streamBelowDelay = time.Second, 250 * time.Millisecond
)

// session is one connection that streams.
type session struct {
	*Stream
	slot          string
	shards        int
	shardsByTable map[string]int
	conn          *pgconn.PgConn
	// lockID is the number of an advisory lock that the connection holds. A statement that
	// finds the lock taken runs on the same server.
	lockID             int64
	reportAsked        chan struct{} // holds one value when the server asks for a report
	publicationVersion string        // PublicationFacts.Made when the stream began

	// mu guards the fields of this block.
	mu             sync.Mutex
	handedOverUpTo postgres.LSN // everything that committed before it was handed over
	inTransaction  bool
	lastHeard      time.Time // from the server
	beat           int64     // the number of the last heartbeat that came back
}

// dial connects for replication. It turns off the role's time-outs that would end a
// connection which only waits.
func (s *Stream) dial(ctx context.Context) (*pgconn.PgConn, error) {
	c := s.cfg.Conn.Copy()
	if s.cfg.Login != nil {
		if err := s.cfg.Login.Renew(c); err != nil {
			return nil, fmt.Errorf("connect for replication: %w", err)
		}
	}
	c.RuntimeParams = maps.Clone(c.RuntimeParams)
	if c.RuntimeParams == nil {
		c.RuntimeParams = map[string]string{}
	}
	c.RuntimeParams["replication"] = "database"
	c.RuntimeParams["wal_sender_timeout"] = fmt.Sprint(senderTimeout.Milliseconds())
	c.RuntimeParams["client_encoding"] = "UTF8"
	for _, limit := range []string{"statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout"} {
		c.RuntimeParams[limit] = "0"
	}
	// wal_sender_timeout runs only while the server streams. The connection has its slot before that.
	c.RuntimeParams["idle_session_timeout"] = c.RuntimeParams["wal_sender_timeout"]
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, prepareTimeout) // for each address
	conn, err := pgconn.ConnectConfig(ctx, c)
	if err != nil {
		return nil, &replicationError{fmt.Errorf("connect for replication: %w", err)}
	}
	return conn, nil
}

// connect opens a connection for replication. It returns an error if the connection leads to
// another server or database than the pool. An address may have moved, or a setting may be
// wrong.
func (s *Stream) connect(ctx context.Context, p plan) (*session, error) {
	conn, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	n := &session{Stream: s, slot: p.slot, shards: p.shards, shardsByTable: shardsByTable(p.shards), conn: conn, lockID: rand.Int64(), reportAsked: make(chan struct{}, 1)}
	if err := n.identify(ctx); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

func (n *session) identify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if err := n.conn.Exec(ctx, fmt.Sprintf("SELECT pg_catalog.pg_advisory_lock(%d)", n.lockID)).Close(); err != nil {
		return fmt.Errorf("mark the replication connection: %w", err)
	}
	if err := n.checkSameServer(ctx, "the stream and the polls reach different servers or databases"); err != nil {
		return err
	}
	return n.readOrigins(ctx)
}

// checkSameServer checks from the pool that the lock of the connection for replication is
// taken. If it is free, it returns an error with the text free.
func (n *session) checkSameServer(ctx context.Context, free string) error {
	var isFree bool
	if err := n.cfg.Pool.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1::bigint)`, n.lockID).Scan(&isFree); err != nil {
		return fmt.Errorf("check that the stream and the polls reach the same server: %w", err)
	}
	if isFree {
		return errors.New(free)
	}
	return nil
}

func (n *session) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = n.conn.Close(ctx) // nothing depends on it
	select {
	case <-n.conn.CleanupDone(): // the server's current work has been cancelled
	case <-ctx.Done():
	}
}

// startStream creates the slot and starts the stream. The slot does not contain transactions
// that were open before. Polls find their messages.
func (n *session) startStream(ctx context.Context) error {
	if err := n.createSlot(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	err := pglogrepl.StartReplication(ctx, n.conn, n.slot, 0, pglogrepl.StartReplicationOptions{
		Mode:       pglogrepl.LogicalReplication,
		PluginArgs: []string{"proto_version '1'", "publication_names '" + quoteName(n.cfg.Publication) + "'", "binary 'true'", "messages 'true'"},
	})
	if err != nil {
		return &replicationError{fmt.Errorf("stream from slot %s: %w", n.slot, err)}
	}
	n.lastHeard = time.Now()
	f, err := n.readPublication(ctx, n.shards)
	n.publicationVersion = f.Made
	return err
}

// run reads until the stream or ctx ends. It returns why.
func (n *session) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var goroutines sync.WaitGroup
	goroutines.Go(func() { cancel(n.confirm(ctx)) })
	goroutines.Go(func() { cancel(n.watch(ctx)) })
	n.setState(Behind, "the stream has just begun", "")
	err := n.read() // until confirm ends it
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	cancel(err)
	goroutines.Wait()
	return err
}

// read handles what the server sends. It has no context, because a context for each
// ReceiveMessage would cost more than the message.
func (n *session) read() error {
	in := newReader(n)
	for {
		msg, err := n.conn.ReceiveMessage(context.Background())
		if err != nil {
			return fmt.Errorf("the stream broke: %w", err)
		}
		switch m := msg.(type) {
		case *pgproto3.CopyData:
			if err := in.handleMessage(m.Data); err != nil {
				return err
			}
		case *pgproto3.ErrorResponse:
			return fmt.Errorf("the server ended the stream: %w", pgconn.ErrorResponseToPgError(m))
		case *pgproto3.CopyDone, *pgproto3.CommandComplete, *pgproto3.ReadyForQuery:
			return errors.New("the server ended the stream")
		}
	}
}

func (n *session) recordHeard() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastHeard = time.Now()
}

// advance records that everything before to was handed over. Within a transaction it does
// nothing.
func (n *session) advance(to postgres.LSN) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inTransaction {
		n.handedOverUpTo = max(n.handedOverUpTo, to)
	}
}

// confirm reports to the server how much of its write-ahead log it may delete. It has a
// goroutine of its own, so no slow work elsewhere delays a report.
func (n *session) confirm(ctx context.Context) error {
	tick := time.NewTicker(confirmEvery)
	defer tick.Stop()
	defer n.finish()
	for {
		if err := n.report(); err != nil {
			return fmt.Errorf("report to the server: %w", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		case <-n.reportAsked:
		}
		if silent := n.silentFor(); silent > giveUpAfterSilence {
			return fmt.Errorf("the server has not answered for %s", silent.Round(time.Second))
		} else if silent > pollAfterSilence {
			n.setBehind("the stream's server has not answered")
		}
	}
}

func (n *session) silentFor() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.lastHeard)
}

// finish sends a last report and asks the server to end the stream. If the server does not, a
// deadline ends the reading.
func (n *session) finish() {
	if n.report() == nil {
		_ = n.write(&pgproto3.CopyDone{}) // if this fails, the deadline below ends the reading
	}
	_ = n.conn.Conn().SetReadDeadline(time.Now().Add(finishTimeout))
}

// report sends a Standby status update (PostgreSQL documentation, "Streaming Replication
// Protocol"). Its three positions are the same: the server may delete its write-ahead log up
// to there.
func (n *session) report() error {
	at := n.settledPosition()
	n.updateStatus(func(st *Status) { st.Confirmed = max(st.Confirmed, at) })
	data := []byte{pglogrepl.StandbyStatusUpdateByteID}
	for range 3 {
		data = binary.BigEndian.AppendUint64(data, uint64(at))
	}
	data = binary.BigEndian.AppendUint64(data, uint64(postgres.SinceY2K(time.Now())))
	return n.write(&pgproto3.CopyData{Data: append(data, 1)}) // 1 asks for an answer at once
}

// write sends a message for confirm, while another goroutine reads. It bypasses pgconn and
// its write buffer. pgconn itself uses this buffer when it closes a broken connection.
func (n *session) write(m pgproto3.FrontendMessage) error {
	data, err := m.Encode(nil)
	if err != nil {
		return err
	}
	conn := n.conn.Conn()
	if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err = conn.Write(data)
	return err
}

// settledPosition returns the position before which every message that was handed over has a
// recorded outcome.
func (n *session) settledPosition() postgres.LSN {
	n.mu.Lock()
	upTo := n.handedOverUpTo
	n.mu.Unlock()
	for _, f := range n.allFollowers() {
		if at, all := f.Settled(); !all {
			upTo = min(upTo, at)
		}
	}
	return upTo
}
