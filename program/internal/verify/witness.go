package verify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/inboxrecord"
)

var errInboxChanged = errors.New("the inbox has lost records during the comparison: if it was restored or replaced, run verify again. " +
	"If it deletes old records, give --inbox-retention")

// askWitnesses looks the last handled message of each page up again. If the inbox has lost one, the
// count of handled messages is no longer true.
func (r *Run) askWitnesses(ctx context.Context) error {
	for some := range slices.Chunk(r.witnesses, page) {
		handled, err := r.check.Inbox.Handled(ctx, r.Consumer, (&batch{suspects: some}).ids())
		if err != nil {
			return err
		}
		for _, w := range some {
			if _, ok := handled[w.id]; !ok && !inboxrecord.MayBeForgotten(time.UnixMicro(w.due), r.now(), r.check.Remembers) {
				return errInboxChanged
			}
		}
	}
	return nil
}
