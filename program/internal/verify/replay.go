package verify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Replayed says what became of the missing messages.
type Replayed struct {
	// Changed counts the messages that relays will send again.
	Changed int `json:"changed"`
	// Forgotten counts those that were left out, because a consumer of the route may have forgotten them.
	Forgotten int `json:"forgotten"`
	// SkippedExpired counts those that were left out because their Expires has passed.
	SkippedExpired int `json:"skipped_expired,omitempty"`
	// Expired and OutOfOrder are parts of Changed, as in admin.Counts.
	Expired    int64 `json:"expired,omitempty"`
	OutOfOrder int64 `json:"out_of_order,omitempty"`
	// AuditID is the ID of the audit entry. It is 0 if nothing was changed.
	AuditID int64 `json:"audit_id,omitempty"`
}

// Counts describes the changed messages.
func (d *Replayed) Counts() admin.Counts {
	return admin.Counts{States: map[outbox.State]int64{outbox.StateSent: int64(d.Changed)}, Expired: d.Expired, OutOfOrder: d.OutOfOrder}
}

// count adds the messages of a batch that have these numbers.
func (d *Replayed) count(b batch, seqs []int64) {
	for _, s := range b.suspects {
		if !slices.Contains(seqs, s.seq) {
			continue
		}
		if d.Changed++; s.expired {
			d.Expired++
		}
		if s.keyed {
			d.OutOfOrder++
		}
	}
}

// Preview returns what Replay would do.
func (r *Run) Preview() (planned Replayed) {
	for _, b := range r.batches {
		planned.count(b, r.operation(b, &planned).Seqs)
	}
	return planned
}

// operation returns the replay of a batch, and counts the messages that it leaves out.
func (r *Run) operation(b batch, done *Replayed) admin.Operation {
	op := admin.Operation{Action: admin.Replay, Route: r.Route, Shard: b.shard}
	for _, s := range b.suspects {
		switch due, now := time.UnixMicro(s.due), r.now(); {
		case s.expired && !r.check.IncludeExpired:
			done.SkippedExpired++
		case stored.MayBeForgotten(due, now, r.routeRemembers), stored.MayBeForgotten(due, now, r.check.Remembers):
			done.Forgotten++
		default:
			op.Seqs, op.IDs = append(op.Seqs, s.seq), append(op.IDs, s.id)
		}
	}
	return op
}

// Replay lets relays send the missing messages again, under one audit entry. It leaves out a message
// whose state has changed since the comparison. After an error, the result shows what was done.
func (r *Run) Replay(ctx context.Context, by, note string) (Replayed, error) {
	var done Replayed
	entry := &admin.Entry{By: by, Action: string(admin.Replay), Route: r.Route, Note: cmp.Or(note, "verify: missing in the inbox of "+r.Consumer)}
	for _, b := range r.batches {
		op := r.operation(b, &done)
		if op.Seqs == nil {
			continue
		}
		changed, err := r.check.Store.Change(ctx, op, entry)
		if err != nil {
			return done, err
		}
		done.count(b, changed)
		done.AuditID = entry.ID
		r.check.Progress("replay: %d messages so far (ctrl-C stops)", done.Changed)
	}
	return done, nil
}

// InboxHasAnyMessage reports whether the consumer has handled a stored message, whatever the filters
// of the comparison were. It looks at the newest LookBack messages, and stops at the first one.
func (r *Run) InboxHasAnyMessage(ctx context.Context) (bool, error) {
	for _, shard := range r.shards {
		after := max(0, shard.Tail-LookBack/int64(len(r.shards)))
		for more := true; more && after < shard.Tail; {
			r.check.Progress("searching the inbox for other messages of %s", r.Consumer)
			w, err := r.check.Store.Scan(ctx, admin.Scan{Route: r.Route, Shard: shard.Shard, After: after, UpTo: shard.Tail, Look: page, Limit: page})
			if err != nil {
				return false, err
			}
			handled, err := r.check.Inbox.Handled(ctx, r.Consumer, idsOf(w.Items))
			if err != nil || len(handled) > 0 {
				return len(handled) > 0, err
			}
			after, more = w.Last, w.More
		}
	}
	return false, nil
}
