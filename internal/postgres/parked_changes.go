package postgres

import (
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/outbox"
)

// parkedChanges is what some outcomes change among the parked messages.
type parkedChanges struct {
	fromLog, fromParked parkedRows // messages to park, and parked messages to change
	sent                []int64    // numbers of sent messages, which leave the table
	touchedKeys         []string   // their order may change
	refusedKeys         []string   // touchedKeys that have one more message in their way
	// parkedTwice is set if a message from the message table was parked already.
	parkedTwice bool
	// newlyBlocked are the blocked and pending messages that take their place in their key now, in order.
	// scheduledBlocked is set if one of them was scheduled.
	newlyBlocked     []int64
	scheduledBlocked bool
}

// parkedRows are the columns of the rows to write, in order of arrival.
type parkedRows struct {
	seqs, delays               []int64 // delays in microseconds
	states                     []string
	closesKey, operatorSettled []bool
	attempts                   []int32
	classes                    []string

	// These are the fields of errortext.Row.
	errors, reasons, waitsFor, tokens []string
	crashes                           []int32
	giveUps                           []*string
	begun                             []bool

	// These are only for messages from the message table.
	keys, topics []string
	ids          []string // as text, which pgx can send in every mode
}

func (r *parkedRows) add(o *storage.Outcome, hold bool) {
	d := &o.Delivery
	r.seqs = append(r.seqs, d.Seq)
	r.states = append(r.states, string(o.State))
	r.closesKey = append(r.closesKey, o.Closes(hold))
	r.operatorSettled = append(r.operatorSettled, d.Changed())
	r.delays = append(r.delays, o.RetryAfter.Microseconds())
	r.attempts = append(r.attempts, int32(min(o.Attempts, 1<<30)))
	r.classes = append(r.classes, o.Class)
	r.addError(o.Row())
	if !d.Parked {
		r.keys = append(r.keys, d.Message.Key)
		r.topics = append(r.topics, d.Message.Topic)
		r.ids = append(r.ids, d.Message.ID.String())
	}
}

func (r *parkedRows) addError(row errortext.Row) {
	if row.GiveUp != nil {
		row.GiveUp = new(errorText(*row.GiveUp))
	}
	r.errors = append(r.errors, errorText(row.Error))
	r.reasons = append(r.reasons, string(row.Reason))
	r.waitsFor = append(r.waitsFor, errorText(row.For))
	r.tokens = append(r.tokens, row.Token)
	r.crashes = append(r.crashes, int32(min(row.Crashes, 1<<30)))
	r.giveUps = append(r.giveUps, row.GiveUp)
	r.begun = append(r.begun, row.Begun)
}

// columns returns the arrays of outcomeColumnsSQL, after the numbers.
func (r *parkedRows) columns() []any {
	return []any{r.states, r.closesKey, r.delays, r.attempts, r.classes, r.operatorSettled, r.errors, r.reasons, r.waitsFor, r.tokens, r.crashes, r.giveUps, r.begun}
}

// arguments returns those of outcomesSQL, and then the further ones.
func (r *parkedRows) arguments(further ...any) []any {
	return slices.Concat([]any{r.seqs}, r.columns(), further)
}

// parkedChangesOf returns what the outcomes change among the parked messages. It returns nil if all
// messages came from the message table and were sent.
func parkedChangesOf(outcomes []storage.Outcome, hold bool) *parkedChanges {
	var p parkedChanges
	touched, refused := map[string]bool{}, map[string]bool{}
	for i := range outcomes {
		o := &outcomes[i]
		d := &o.Delivery
		switch {
		case o.Returned(), o.State == outbox.StateSent && !d.Parked:
			continue
		case o.State == outbox.StateSent:
			p.sent = append(p.sent, d.Seq)
		case d.Parked:
			p.fromParked.add(o, hold)
		default:
			p.fromLog.add(o, hold)
		}
		key := d.Message.Key
		if key == "" {
			continue
		}
		waits := o.State == outbox.StateBlocked || o.State == outbox.StatePending
		if waits && d.Place == storage.PlaceNext {
			p.newlyBlocked, p.scheduledBlocked = append(p.newlyBlocked, d.Seq), p.scheduledBlocked || d.Parked
		}
		if !touched[key] {
			touched[key] = true
			p.touchedKeys = append(p.touchedKeys, key)
		}
		if o.Closes(hold) && o.State != outbox.StateBlocked && !refused[key] {
			refused[key] = true
			p.refusedKeys = append(p.refusedKeys, key)
		}
	}
	if p.sent == nil && p.fromLog.seqs == nil && p.fromParked.seqs == nil {
		return nil
	}
	return &p
}
