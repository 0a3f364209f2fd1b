package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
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
	rows     []storage.Delivery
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
		r.advance(postgres.LSN(k.ServerWALEnd))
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
		r.inTransaction, r.handedOverUpTo = false, max(r.handedOverUpTo, postgres.LSN(m.TransactionEndLSN))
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
	p.bytes += postgres.MessageSize(&row.Message)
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

// table describes a table that the stream has named in a Relation message.
type table struct {
	shard       int   // -1 if the table is not a message table
	columnIndex []int // of each of postgres.LogColumns, among the table's columns
	columnCount int
}

// readRelation reads the description of a table. The server sends it before the table's first
// row, and again after the table was altered. readRelation finds the columns by name. It
// ignores columns that somebody has added, as polls do.
func readRelation(m *pglogrepl.RelationMessage, shards map[string]int, schema string) (table, error) {
	shard, ours := shards[m.RelationName]
	if !ours || m.Namespace != schema {
		return table{shard: -1}, nil
	}
	t := table{shard: shard, columnCount: len(m.Columns)}
	for _, name := range postgres.LogColumns {
		at := slices.IndexFunc(m.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
		if at < 0 {
			return table{}, fmt.Errorf("the publication leaves out column %s of table %s.%s", name, m.Namespace, m.RelationName)
		}
		t.columnIndex = append(t.columnIndex, at)
	}
	return t, nil
}

// errMalformed means that an Insert message does not have the format in PostgreSQL's
// documentation ("Logical Replication Message Formats").
var errMalformed = errors.New("a row of the stream is malformed")

// insertValues returns the values of an Insert message. It copies nothing. pglogrepl would
// allocate twice for each value.
func insertValues(data []byte, values [][]byte) ([][]byte, error) {
	const head = 1 + 4 + 1 + 2 // 'I', the relation's id, 'N', the number of columns
	if len(data) < head || data[5] != 'N' {
		return nil, errMalformed
	}
	columns := int(binary.BigEndian.Uint16(data[6:]))
	data = data[head:]
	for range columns {
		if len(data) == 0 {
			return nil, errMalformed
		}
		kind := data[0]
		data = data[1:]
		switch kind {
		case 'n':
			values = append(values, nil)
			continue
		case 'b', 't': // text only for added columns whose type has no binary form
		default:
			return nil, fmt.Errorf("%w: a value of kind %q", errMalformed, kind)
		}
		if len(data) < 4 {
			return nil, errMalformed
		}
		n := int(binary.BigEndian.Uint32(data))
		data = data[4:]
		if n < 0 || len(data) < n {
			return nil, errMalformed
		}
		values = append(values, data[:n:n])
		data = data[n:]
	}
	return values, nil
}

// decoder turns Insert messages into deliveries.
type decoder struct {
	log       postgres.LogDecoder
	values    [][]byte
	logValues [len(postgres.LogColumns)][]byte
}

// decodeInsert decodes one Insert message. xid is the id of its transaction.
func (d *decoder) decodeInsert(t *table, data []byte, now time.Time) (row storage.Delivery, xid uint64, err error) {
	if d.values, err = insertValues(data, d.values[:0]); err != nil {
		return row, 0, err
	}
	if len(d.values) != t.columnCount {
		return row, 0, fmt.Errorf("%w: it has %d columns instead of %d", errMalformed, len(d.values), t.columnCount)
	}
	for i, at := range t.columnIndex {
		d.logValues[i] = d.values[at]
	}
	if row.Seq, err = d.log.Decode(d.logValues[:], &row.Message); err != nil {
		return row, 0, err
	}
	id, err := postgres.BinaryNumber(d.logValues[postgres.LogXid])
	if err != nil {
		return row, 0, fmt.Errorf("xid of number %d: %w", row.Seq, err)
	}
	row.State, row.Streamed = postgres.StateAt(now, &row.Message), true
	return row, uint64(id), nil
}

// shardsByTable returns the shards by the names of their tables.
func shardsByTable(shards int) map[string]int {
	names := make(map[string]int, shards)
	for shard := range shards {
		names[postgres.LogName(shard)] = shard
	}
	return names
}
