package verify

import (
	"cmp"
	"context"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/inboxrecord"
)

// Replayed says what became of the missing messages.
type Replayed struct {
	// Changed counts the messages that relays will send again.
	Changed int `json:"changed"`
	// Forgotten counts those that were left out, because a consumer of the route may have forgotten them.
	Forgotten int `json:"forgotten"`
	// AuditID is the ID of the audit entry. It is 0 if nothing was changed.
	AuditID int64 `json:"audit_id,omitempty"`
}

// Replay lets relays send the missing messages again, under one audit entry. It leaves out a message
// whose state has changed since the comparison. After an error, the result shows what was done.
func (r *Run) Replay(ctx context.Context, by, note string) (Replayed, error) {
	var done Replayed
	entry := &admin.Entry{By: by, Action: string(admin.Replay), Route: r.Route, Note: cmp.Or(note, "verify: missing in the inbox of "+r.Consumer)}
	for _, b := range r.batches {
		op := admin.Operation{Action: admin.Replay, Route: r.Route, Shard: b.shard}
		for _, s := range b.suspects {
			due, now := time.UnixMicro(s.due), r.now()
			if inboxrecord.MayBeForgotten(due, now, r.routeRemembers) || inboxrecord.MayBeForgotten(due, now, r.check.Remembers) {
				done.Forgotten++
			} else {
				op.Seqs, op.IDs = append(op.Seqs, s.seq), append(op.IDs, s.id)
			}
		}
		if op.Seqs == nil {
			continue
		}
		changed, err := r.check.Store.Change(ctx, op, entry)
		if err != nil {
			return done, err
		}
		done.Changed, done.AuditID = done.Changed+len(changed), entry.ID
		r.check.Progress("replay: %d messages so far (ctrl-C stops)", done.Changed)
	}
	return done, nil
}
