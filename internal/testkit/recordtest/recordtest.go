// Package recordtest tests the store of handlers without a transaction.
package recordtest

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/outbox"
)

// Consumer is the name of the tests' handler. It must not be taken for SQL.
const Consumer = `mail's \ "é" ?`

// Fixture is an empty inbox.
type Fixture[Tx any] struct {
	Store sideeffect.Store[Tx]
	// Statements counts those of Store, including BEGIN and its end. One message must cost PerMessage.
	Statements *atomic.Int64
	PerMessage int64
	// Hold inserts a record of Consumer with a plain INSERT, and leaves its transaction open. It is nil for a
	// database with one writer.
	Hold func(t *testing.T, id uuid.UUID) (commit func())
	// Unwritable has stores that can read the same inbox, but cannot write it, by the cause.
	Unwritable map[string]sideeffect.Store[Tx]
}

// Run runs all tests.
func Run[Tx any](t *testing.T, f Fixture[Tx]) {
	t.Run("a message costs few statements", f.countStatements)
	t.Run("several records at once", f.severalRecords)
	t.Run("overlapping calls each get their own answer", f.overlap)
	for cause, store := range f.Unwritable {
		t.Run("no call starts: "+cause, func(t *testing.T) {
			ran, err := call(t.Context(), sideeffect.NewRecords(store), uuid.New())
			if ran || outbox.ClassOf(err) != outbox.ClassUnavailable {
				t.Errorf("ran: %t, error: %v", ran, err)
			}
		})
	}
	if f.Hold != nil {
		t.Run("no call starts while its record is held", f.held)
	}
}

// call runs a handler that does nothing.
func call(ctx context.Context, records *sideeffect.Records, id uuid.UUID) (ran bool, err error) {
	err = records.Run(ctx, Consumer, id, slog.Default(), func() error {
		ran = true
		return nil
	})
	return ran, err
}

func newIDs(n int) []uuid.UUID {
	ids := make([]uuid.UUID, n)
	for i := range ids {
		ids[i] = uuid.New()
	}
	return ids
}

func (f Fixture[Tx]) countStatements(t *testing.T) {
	records, id := sideeffect.NewRecords(f.Store), uuid.New()
	before := f.Statements.Load()
	if ran, err := call(t.Context(), records, id); !ran || err != nil {
		t.Fatalf("ran: %t, error: %v", ran, err)
	}
	if n := f.Statements.Load() - before; n != f.PerMessage {
		t.Errorf("a message costs %d statements, want %d", n, f.PerMessage)
	}
	before = f.Statements.Load()
	if ran, err := call(t.Context(), records, id); ran || err != nil {
		t.Errorf("a duplicate ran: %t, error: %v", ran, err)
	}
	if n := f.Statements.Load() - before; n > f.PerMessage {
		t.Errorf("a duplicate costs %d statements", n)
	}
}

func (f Fixture[Tx]) severalRecords(t *testing.T) {
	want := func(consumer string, ids []uuid.UUID, want bool) {
		t.Helper()
		if got, err := f.Store.AnyRecorded(t.Context(), consumer, ids); got != want || err != nil {
			t.Errorf("any of %d is recorded: %t, %v; want %t", len(ids), got, err, want)
		}
	}
	ids := newIDs(250)
	want(Consumer, ids, false)
	want(Consumer, ids, false) // a check records nothing
	if err := f.Store.RecordAll(t.Context(), Consumer, ids[200:]); err != nil {
		t.Fatal(err)
	}
	want(Consumer, ids[:200], false)
	want(Consumer, ids[:201], true)
	want(Consumer, ids[249:], true)
	want("other", ids, false)
}

func (f Fixture[Tx]) overlap(t *testing.T) {
	records, ids := sideeffect.NewRecords(f.Store), newIDs(60)
	recorded := []uuid.UUID{ids[7], ids[8], ids[41]}
	if err := f.Store.RecordAll(t.Context(), Consumer, recorded); err != nil {
		t.Fatal(err)
	}
	for round := range 2 {
		var calls sync.WaitGroup
		for i, id := range ids {
			calls.Go(func() {
				if ran, err := call(t.Context(), records, id); ran == slices.Contains(recorded, id) || err != nil {
					t.Errorf("round %d, message %d: ran: %t, error: %v", round, i, ran, err)
				}
			})
		}
		calls.Wait()
		recorded = ids
	}
}

func (f Fixture[Tx]) held(t *testing.T) {
	records, ids := sideeffect.NewRecords(f.Store), newIDs(3)
	commit := f.Hold(t, ids[1])
	if _, err := f.Store.AnyRecorded(t.Context(), Consumer, ids); err == nil {
		t.Error("a check of several records passes")
	}
	if ran, err := call(t.Context(), records, ids[1]); ran || !errors.Is(err, contract.ErrRecordHeld) {
		t.Errorf("ran: %t, error: %v", ran, err)
	}
	if ran, err := call(t.Context(), records, ids[2]); !ran || err != nil {
		t.Errorf("another message ran: %t, error: %v", ran, err)
	}
	commit()
	if ran, err := call(t.Context(), records, ids[1]); ran || err != nil {
		t.Errorf("after the commit it ran: %t, error: %v", ran, err)
	}
}
