package relay

import (
	"cmp"
	"context"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/incident"
)

// receiptPause is how long a worker stores no receipts after an error.
const receiptPause = time.Minute

// keepReceipts stores the receipts of outcomes that are committed. Receipts are only for people,
// so an error must not stop the messages.
func (s *settler) keepReceipts(outcomes []storage.Outcome) {
	r := s.w.r
	if !r.Receipts || time.Since(s.receiptsFailed) < receiptPause {
		return
	}
	receipts := r.receiptsOf(outcomes)
	if receipts == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.relay.recording, r.relay.config.Lease/6)
	defer cancel()
	if err := r.relay.config.Store.KeepReceipts(ctx, r.storedName, s.w.shard, receipts); err != nil {
		s.receiptsFailed = time.Now()
		r.log.Warn("cannot store receipts: messages are sent without them for a minute", "shard", s.w.shard, "error", describe(err),
			"fix", incident.CheckDatabase(r.relay.config.Command))
	}
}

// receiptsOf returns the receipts of the outcomes whose messages this worker has sent.
func (r *route) receiptsOf(outcomes []storage.Outcome) (receipts []storage.Receipt) {
	labels := map[string]string{}
	for i := range outcomes {
		o := &outcomes[i]
		if o.State != outbox.StateSent || o.Delivery.Wait.Reason == waits.Succeeded { // a left call stores its own receipt
			continue
		}
		name := r.destinationOf(&o.Delivery.Message)
		if _, known := labels[name]; !known {
			labels[name] = describeName(cmp.Or(name, r.To))
		}
		receipts = append(receipts, storage.Receipt{Seq: o.Delivery.Seq, ID: o.Delivery.Message.ID, Destination: labels[name], BrokerID: o.BrokerID})
	}
	return receipts
}
