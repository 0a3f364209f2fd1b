package prove

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/proof/history"
	"github.com/postrider/postrider/outbox"
)

var errRollBack = errors.New("rolled back on purpose")

// transaction is an open transaction that records what it does.
type transaction struct {
	*workload
	ctx     context.Context
	tx      *sql.Tx
	name    string
	written int
	ids     []string // of the messages that a commit would keep

	ended     chan struct{} // is closed when its end is recorded
	confirmed bool          // it has committed
}

// transact commits what work does, unless it returns an error. The end of ctx does not interrupt
// it, because then nobody would know whether it has committed.
func (p *producer) transact(ctx context.Context, kind string, work func(*transaction) error) {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute+4*p.plan.Lease)
	defer cancel()
	p.count++
	t := &transaction{workload: p.workload, ctx: limited, name: fmt.Sprint(p.name, p.count), ended: make(chan struct{})}
	if err := t.run(kind, work); err != nil && !errors.Is(err, errRollBack) {
		p.recorder.trouble(0, "producer: "+err.Error())
		backoff.Pause(ctx, 250*time.Millisecond)
	}
}

func (t *transaction) run(kind string, work func(*transaction) error) (err error) {
	defer close(t.ended)
	if t.tx, err = t.db.sql.BeginTx(t.ctx, nil); err != nil {
		return err
	}
	end := history.Commit
	if err = work(t); err == nil && t.db.cluster != nil {
		err = t.witness()
	}
	if err != nil {
		end = history.Rollback
		_ = t.tx.Rollback() // if the connection is broken, the server does it
	} else if err = t.tx.Commit(); err != nil {
		end = history.Unknown
	} else {
		t.confirmed = true
		t.recorder.expect(t.ids)
	}
	t.recorder.add(history.Event{Event: end, Txn: t.name, Kind: kind})
	return err
}

// enqueue enqueues n messages. It first counts them in the key's row, as an application changes
// its data. The row's lock orders the transactions of a key, and its count says in which order.
func (t *transaction) enqueue(key string, n int) (err error) {
	var last int64
	if key != "" {
		if last, err = t.db.count(t.ctx, t.tx, key, n); err != nil {
			return err
		}
	}
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		t.written++
		id := fmt.Sprint(t.name, ".", t.written)
		payload := []byte(id + " " + strings.Repeat(`äß€ "<&>\ `, 1+t.written%30))
		msgs[i] = outbox.Message{Topic: "prove", Key: key, Type: id, Payload: payload}
		t.ids = append(t.ids, id)
		t.recorder.add(history.Event{Event: history.Write, Txn: t.name, ID: id, Key: key, N: max(last-int64(n-1-i), 0), Hash: hash(payload)})
	}
	return t.db.writer.Enqueue(t.ctx, t.tx, msgs...)
}

// enqueueAndUndo enqueues n messages and rolls back to a savepoint. Then it enqueues one that
// stays, in a subtransaction.
func (t *transaction) enqueueAndUndo(key string, n int) error {
	if _, err := t.tx.ExecContext(t.ctx, `SAVEPOINT s`); err != nil {
		return err
	}
	if err := t.enqueue(key, n); err != nil {
		return err
	}
	if _, err := t.tx.ExecContext(t.ctx, `ROLLBACK TO SAVEPOINT s`); err != nil {
		return err
	}
	for _, id := range t.ids[len(t.ids)-n:] {
		t.recorder.add(history.Event{Event: history.Undo, ID: id})
	}
	t.ids = t.ids[:len(t.ids)-n]
	return t.enqueue(key, 1)
}
