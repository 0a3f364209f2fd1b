package poll

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// binaryResults requests every column in PostgreSQL's binary format. The decoder uses these
// values as they are. To scan each value through pgx takes longer than to read the rows.
// Pools with the simple protocol ignore the request and return text.
var binaryResults = pgx.QueryResultFormats{pgx.BinaryFormatCode}

// decoder turns the rows of readSQL into deliveries, for one statement at a time.
type decoder struct {
	result    readResult
	serverNow time.Time
	sorted    bool // the rows came in order of number
	bytes     int  // size of the rows so far
	// averageRowBytes is the number of bytes in a row of the last page.
	averageRowBytes int

	log postgres.LogDecoder
}

// begin prepares for a statement that returns about n rows.
func (d *decoder) begin(n int) {
	d.result = readResult{}
	d.sorted = true
	d.bytes = 0
	d.serverNow = time.Time{}
	d.result.rows = emptyPage(n)
}

// rowsPerPage returns how many rows to ask for, if they are as large as those of the last page.
func (d *decoder) rowsPerPage() int { return max(1, storage.PageBytes/4*3/max(d.averageRowBytes, 1)) }

// pageFull reports whether the page is large enough. The rest is for another statement.
func (d *decoder) pageFull() bool {
	return d.bytes >= storage.PageBytes && d.sorted && d.result.snapshot != nil
}

// end returns the result, in order of number.
func (d *decoder) end() readResult {
	result := d.result
	d.result = readResult{}
	if len(result.rows) > 0 {
		d.averageRowBytes = d.bytes / len(result.rows)
	}
	if !d.sorted { // UNION ALL does not promise the order of its parts
		slices.SortFunc(result.rows, func(a, b storage.Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
	}
	for i := range result.rows {
		result.rows[i].State = postgres.StateAt(d.serverNow, &result.rows[i].Message)
	}
	return result
}

// addRow adds the current row to the result.
func (d *decoder) addRow(rows pgx.Rows) error {
	if fields := rows.FieldDescriptions(); fields[postgres.LogSeq].Format != pgx.BinaryFormatCode {
		return d.addTextRow(rows, len(fields) > postgres.LogXid)
	}
	values := rows.RawValues()
	seq, err := postgres.BinaryNumber(values[postgres.LogSeq])
	if err != nil {
		return err
	}
	if seq == 0 {
		now, err := postgres.BinaryTime(values[postgres.LogCreatedAt])
		if err != nil {
			return fmt.Errorf("the server's clock: %w", err)
		}
		return d.setSnapshot(string(values[postgres.LogTopic]), string(values[postgres.LogKey]), string(values[postgres.LogType]), now)
	}
	m := d.appendRow(seq)
	if _, err := d.log.Decode(values, m); err != nil {
		return err
	}
	if len(values) > postgres.LogXid {
		xid, err := postgres.BinaryNumber(values[postgres.LogXid])
		if err != nil {
			return err
		}
		d.setXid(seq, uint64(xid))
	}
	d.bytes += len(m.Payload) + len(values[postgres.LogHeaders])
	return nil
}

// addTextRow does the same as addRow, for values in text format.
func (d *decoder) addTextRow(rows pgx.Rows, withXid bool) error {
	var (
		seq                int64
		xid                uint64
		m                  outbox.Message
		headers            []byte
		notBefore, expires pgtype.Timestamptz
		columns            = []any{&seq, &m.Topic, (*[16]byte)(&m.ID), &m.Key, &m.Type, &m.ContentType, &headers, &m.Payload, &m.CreatedAt, &notBefore, &expires}
	)
	if withXid {
		columns = append(columns, &xid)
	}
	if err := rows.Scan(columns...); err != nil {
		return err
	}
	if seq == 0 {
		return d.setSnapshot(m.Topic, m.Key, m.Type, m.CreatedAt)
	}
	m.NotBefore, m.Expires = notBefore.Time, expires.Time
	if headers != nil {
		m.Headers = postgres.Headers(string(headers))
	}
	*d.appendRow(seq) = m
	if withXid {
		d.setXid(seq, xid)
	}
	d.bytes += len(m.Payload) + len(headers)
	return nil
}

func (d *decoder) setSnapshot(text, origin, xid string, now time.Time) error {
	s, err := parseSnapshot(text)
	d.result.snapshot, d.serverNow = &s, now
	d.result.origin, _ = strconv.ParseInt(origin, 10, 64) // 0 if somebody has deleted the sequence
	d.result.doneXid, _ = strconv.ParseUint(xid, 10, 64)  // 0 if the row is gone, as after cleaning
	return err
}

// appendRow appends a row and returns its message, which is still empty.
func (d *decoder) appendRow(seq int64) *outbox.Message {
	rows := d.result.rows
	if len(rows) > 0 && rows[len(rows)-1].Seq >= seq {
		d.sorted = false
	}
	n := len(rows)
	rows = slices.Grow(rows, 1)[:n+1] // the new row is empty already
	rows[n].Seq = seq
	d.result.rows = rows
	return &rows[n].Message
}

func (d *decoder) setXid(seq int64, xid uint64) {
	if d.result.xids == nil {
		d.result.xids = make(map[int64]uint64)
	}
	d.result.xids[seq] = xid
}

// minRecycled is the number of rows from which it pays to use a page again.
const minRecycled = 256

// emptyPages holds values of *[]storage.Delivery whose rows are all zero. In a backlog of small
// messages, new pages would take more memory than the payloads.
var emptyPages sync.Pool

// emptyPage returns a slice with room for n rows, which are all zero.
func emptyPage(n int) []storage.Delivery {
	if n >= minRecycled {
		if page, ok := emptyPages.Get().(*[]storage.Delivery); ok && len(*page) >= n {
			return (*page)[:0]
		}
	}
	return make([]storage.Delivery, 0, min(n, 1024))
}

// Recycle takes back a slice that Receive has returned. The relay has set all its rows to zero.
func (l *lease) Recycle(empty []storage.Delivery) {
	if len(empty) >= minRecycled {
		emptyPages.Put(new(empty))
	}
}
