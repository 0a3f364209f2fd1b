// Package handback decides which outcomes storage.Lease's HandBack records, for all stores.
package handback

import (
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Row is what a store has under a number now.
type Row struct {
	ID     uuid.UUID
	Key    string // an erasure may have removed it
	Erased bool

	// These are zero unless the message is parked.

	State    outbox.State
	Replay   int64
	Attempts int
	Class    string // of the error that the row has
}

// Plan is what a store must record.
type Plan struct {
	// Erased comes first. It parks the erased messages as a lease does that reads them, which discards them.
	Erased []storage.Outcome
	// Outcomes have Delivery.Parked and the key as they are in the store. A key from memory could undo an erasure.
	Outcomes []storage.Outcome
	Progress coverage.Progress
}

// Seqs returns the numbers of the outcomes' messages.
func Seqs(outcomes []storage.Outcome) []int64 {
	seqs := make([]int64, len(outcomes))
	for i := range outcomes {
		seqs[i] = outcomes[i].Delivery.Seq
	}
	return seqs
}

// Select compares the outcomes with the store's rows and its saved progress.
func Select(outcomes []storage.Outcome, rows map[int64]Row, saved coverage.Progress) Plan {
	plan := Plan{Progress: coverage.Progress{Pos: saved.Pos, Unsettled: saved.Unsettled.Clone()}}
	for _, o := range outcomes {
		d := &o.Delivery
		row, exists := rows[d.Seq]
		isSameMessage := exists && row.ID == d.Message.ID && row.Replay == d.Message.Replay
		if !isSameMessage {
			continue
		}
		d.Parked, d.Streamed, d.Message.Key = row.State != "", false, row.Key
		if !d.Parked && !plan.settle(d.Seq) {
			continue
		}
		if row.Erased && !d.Parked && o.State != outbox.StateSent {
			d.Message.ContentType = stored.ErasedContentType
			plan.Erased = append(plan.Erased, storage.Outcome{Delivery: *d, State: outbox.StateExpired})
			d.Parked, row.State = true, outbox.StateDiscarded
		}
		if row.State == outbox.StateDiscarded {
			o.GiveUp = nil // it may quote an erased message
		}
		if row.takes(&o) {
			plan.Outcomes = append(plan.Outcomes, o)
		}
	}
	return plan
}

// takes reports whether the outcome is still to be recorded in the row.
func (r Row) takes(o *storage.Outcome) bool {
	hasAttempt := r.Class != "" && r.State == o.State && r.Attempts == o.Attempts && o.Attempts > o.Delivery.Attempts
	isRetried := r.State == outbox.StateRetrying && r.Attempts == 0 && !o.Delivery.Retried
	switch {
	case o.State == outbox.StateSent:
		return true
	case hasAttempt: // a write has succeeded whose response was lost
		return false
	case o.Wait.Reason.IsLeftCall(): // the call may be running, whatever an operator has done
		return true
	}
	return !isRetried && r.State != outbox.StateFailed && r.State != outbox.StateDiscarded
}

// settle moves the progress past a number, and reports whether that was unsettled. Other numbers on the way become unsettled.
func (p *Plan) settle(seq int64) bool {
	at := &p.Progress
	if seq > at.Pos {
		at.Unsettled.Add(at.Pos+1, seq)
		at.Pos = seq
	}
	wasUnsettled := at.Unsettled.Has(seq)
	at.Unsettled.Remove(seq, seq)
	return wasUnsettled
}
