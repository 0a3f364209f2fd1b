package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/errortext"
)

// Entry is the audit log's record of one operator action.
type Entry struct {
	// ID grows with every entry.
	ID int64 `json:"id"`
	// At is the time of the action, by the database's clock.
	At time.Time `json:"at,omitzero"`
	// By names the operator, such as "anna@laptop".
	By string `json:"by"`
	// Action is the name of an Action, or pause, resume or remove.
	Action string `json:"action"`
	// Route is the name of the route. It is empty if the action was not limited to one
	// route.
	Route string `json:"route"`
	// Filter selects the messages, as the operator asked for them. It is nil for actions on
	// routes.
	Filter *Filter `json:"filter,omitempty"`
	// Count is the number of messages that were changed. For a removed route it is the
	// number of deleted messages.
	Count int64 `json:"count"`
	// Counts breaks Count down by route. Only its Routes are set. It is nil if the store has not
	// recorded them, and for an entry that is not about an Action. Only Auditor.Audit sets it.
	Counts *Counts `json:"counts,omitempty"`
	// Note is the reason, in the operator's words.
	Note string `json:"note,omitempty"`
}

// Audit returns the audit log, newest entry first. It returns entries with an ID below before,
// or the newest ones if before is 0. The default of limit is DefaultLimit, and the maximum is
// MaxLimit.
func (a *Admin) Audit(ctx context.Context, before int64, limit int) ([]Entry, error) {
	return a.store.Audit(ctx, before, pageSize(limit))
}

// Entry returns one entry of the audit log. The error is ErrNoEntry if there is none with this
// ID.
func (a *Admin) Entry(ctx context.Context, id int64) (Entry, error) {
	entries, err := a.store.Audit(ctx, id+1, 1)
	if err != nil {
		return Entry{}, err
	}
	if len(entries) == 0 || entries[0].ID != id {
		return Entry{}, fmt.Errorf("%w: %d", ErrNoEntry, id)
	}
	return entries[0], nil
}

// Historian reads what has happened to individual messages.
type Historian interface {
	// History returns what the store has recorded about the message with this reference and ID.
	History(ctx context.Context, at Place, id uuid.UUID) (History, error)
	// Changed returns at most limit messages that the action with this audit entry has changed.
	// They are sorted by route, shard and sequence number, and come after the given one.
	Changed(ctx context.Context, entry int64, after Ref, limit int) ([]Ref, error)
}

// History is what has happened to a message.
type History struct {
	// CommittedAt is when the message's transaction committed. It is zero if the database does
	// not record that. PostgreSQL does with track_commit_timestamp = on.
	CommittedAt time.Time `json:"committed_at,omitzero"`
	// Attempts has the last 20 rejected attempts on each route, the oldest first. The store
	// deletes them when the route has sent the message.
	Attempts []Attempt `json:"attempts,omitempty"`
	// Receipts come from the routes that keep receipts.
	Receipts []Receipt `json:"receipts,omitempty"`
	// Actions has the last 20 actions of operators that changed the message, the newest first.
	Actions []Entry `json:"actions,omitempty"`
}

// Attempt is an attempt to send a message that the broker rejected.
type Attempt struct {
	Route string `json:"route"`
	// Number counts from 1, and begins again after an operator's retry.
	Number int       `json:"number"`
	At     time.Time `json:"at"`
	Class  string    `json:"class"`
	// Error has the first 400 characters of the error.
	Error string `json:"error"`
}

// Receipt records where a sent message was delivered: its destination and its ID at the broker.
type Receipt struct {
	Route       string    `json:"route"`
	At          time.Time `json:"at"`
	Destination string    `json:"destination"`
	// BrokerID is the broker's ID for the message, such as Kafka's partition/offset. It is empty
	// if the broker gives none.
	BrokerID string `json:"broker_id"`
}

// Change is a message that an action has changed.
type Change struct {
	Ref
	// Now is the message in its current state. It is nil if the message is no longer stored.
	Now *Item `json:"now,omitempty"`
}

// History returns what has happened to a message that Show or ShowPlace has returned.
func (a *Admin) History(ctx context.Context, d *Detail) (History, error) {
	if d.Timer != nil { // it has none until it fires
		return History{}, nil
	}
	h, err := a.store.History(ctx, d.Place, d.Message.ID)
	for i := range h.Attempts {
		h.Attempts[i].Error = errortext.Unescape(h.Attempts[i].Error)
	}
	return h, err
}

// Changed returns one page of the messages that an action has changed. entry is the ID of its audit
// entry. after is the last message of the previous page, or the zero Ref. limit works as in Query.
func (a *Admin) Changed(ctx context.Context, entry int64, after Ref, limit int) ([]Change, error) {
	refs, err := a.store.Changed(ctx, entry, after, pageSize(limit))
	changes := make([]Change, len(refs))
	for i := 0; i < len(refs) && err == nil; i++ {
		changes[i].Ref = refs[i]
		if refs[i].Route == "" {
			changes[i].Now, err = a.itemOnAnyRoute(ctx, refs[i].Place)
		} else {
			changes[i].Now, err = a.item(ctx, refs[i])
		}
	}
	return changes, err
}

// itemOnAnyRoute returns the message on the first route that takes it, or nil. It is for an
// erasure, which names no route.
func (a *Admin) itemOnAnyRoute(ctx context.Context, at Place) (item *Item, err error) {
	layout, err := a.store.Layout(ctx)
	for i := 0; i < len(layout.Routes) && item == nil && err == nil; i++ {
		item, err = a.item(ctx, Ref{layout.Routes[i], at})
	}
	return item, err
}
