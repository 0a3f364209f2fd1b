package wal

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/source"
)

const (
	// maxPendingRows and maxPendingBytes limit how much of a large transaction is handed over
	// at a time.
	maxPendingRows, maxPendingBytes = 1000, 1 << 20
	// heartbeatPrefix marks our heartbeats in the write-ahead log.
	heartbeatPrefix = "postrider"
)

// reader decodes what the server sends, and hands it to the followers. It gets only
// transactions that have committed, because the session does not ask for open ones.
type reader struct {
	*session
	decoder decoder
	tables  map[uint32]*table // by the table's OID

	pending []pendingRows // by shard
	delay   time.Duration // from the commit of the current transaction to its arrival
}

// pendingRows holds messages of one shard that are not handed over yet.
type pendingRows struct {
	rows     []relay.Delivery
	bytes    int
	xidLimit uint64 // greater than the id of each transaction
}

func newReader(n *session) *reader {
	return &reader{session: n, tables: map[uint32]*table{}, pending: make([]pendingRows, n.shards)}
}

// handleMessage handles the content of one CopyData message.
func (r *reader) handleMessage(data []byte) error {
	r.recordHeard()
	if len(data) == 0 {
		return errMalformed
	}
	switch data[0] {
	case pglogrepl.PrimaryKeepaliveMessageByteID:
		k, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		if err != nil {
			return err
		}
		r.advance(source.LSN(k.ServerWALEnd))
		if k.ReplyRequested {
			select {
			case r.reportAsked <- struct{}{}:
			default:
			}
		}
		return nil
	case pglogrepl.XLogDataByteID:
		x, err := pglogrepl.ParseXLogData(data[1:])
		if err != nil {
			return err
		}
		if len(x.WALData) == 0 {
			return errMalformed
		}
		return r.handleChange(x)
	}
	return nil
}

func (r *reader) handleChange(x pglogrepl.XLogData) error {
	if x.WALData[0] == byte(pglogrepl.MessageTypeInsert) {
		return r.handleInsert(x.WALData, x.ServerTime)
	}
	m, err := pglogrepl.Parse(x.WALData)
	if err != nil {
		return fmt.Errorf("read the stream: %w", err)
	}
	switch m := m.(type) {
	case *pglogrepl.BeginMessage:
		r.mu.Lock()
		r.inTransaction = true
		r.mu.Unlock()
		if r.delay = x.ServerTime.Sub(m.CommitTime); r.delay > pollAboveDelay {
			r.setBehind(fmt.Sprintf("the stream is %s late", r.delay.Round(time.Millisecond)))
		}
	case *pglogrepl.CommitMessage:
		r.handOver()
		r.mu.Lock()
		r.inTransaction, r.handedOverUpTo = false, max(r.handedOverUpTo, source.LSN(m.TransactionEndLSN))
		r.mu.Unlock()
		if r.delay < streamBelowDelay {
			r.setCaughtUp()
		}
	case *pglogrepl.RelationMessage:
		t, err := readRelation(m, r.shardsByTable, r.cfg.Schema.Name())
		if err != nil {
			return &refusal{err.Error(), ""}
		}
		r.tables[m.RelationID] = &t
	case *pglogrepl.LogicalDecodingMessage:
		if m.Prefix == heartbeatPrefix {
			r.handleHeartbeat(string(m.Content))
		}
		if m.Prefix == coverage.StreamNotice && string(m.Content) == r.cfg.Schema.Name() {
			r.loseFollowers() // each lease finds out by a read whether it is outdated
		}
	}
	return nil
}

func (r *reader) handleInsert(data []byte, now time.Time) error {
	if len(data) < 5 {
		return errMalformed
	}
	t := r.tables[binary.BigEndian.Uint32(data[1:])]
	if t == nil {
		return fmt.Errorf("%w: it belongs to an unknown table", errMalformed)
	}
	if t.shard < 0 {
		return nil
	}
	row, xid, err := r.decoder.decodeInsert(t, data, now)
	if err != nil {
		return fmt.Errorf("shard %d: %w", t.shard, err)
	}
	p := &r.pending[t.shard]
	p.rows = append(p.rows, row)
	p.bytes += source.Size(&row.Message)
	p.xidLimit = max(p.xidLimit, xid+1)
	if len(p.rows) >= maxPendingRows || p.bytes >= maxPendingBytes {
		r.handOver()
	}
	return nil
}

// handOver gives all messages that are waiting to the followers.
func (r *reader) handOver() {
	r.mu.Lock()
	from := r.handedOverUpTo
	r.mu.Unlock()
	for shard := range r.pending {
		p := &r.pending[shard]
		if len(p.rows) > 0 {
			r.handOut(shard, p.rows, from, p.xidLimit, r.delay)
			*p = pendingRows{}
		}
	}
}

// handleHeartbeat records a heartbeat of this session that came back.
func (r *reader) handleHeartbeat(content string) {
	of, n, _ := strings.Cut(content, " ")
	beat, err := strconv.ParseInt(n, 10, 64)
	if err != nil || of != strconv.FormatInt(r.lockID, 10) {
		return // from an earlier session or another relay
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.beat = max(r.beat, beat)
}
