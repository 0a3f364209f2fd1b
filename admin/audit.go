package admin

import (
	"context"
	"fmt"
	"time"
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
