package conformance

import (
	"reflect"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// enqueueFull enqueues a message that has another value in each field, so a copy that swaps or drops one differs.
// It returns the message as it is stored.
func (r *storeRig[Tx]) enqueueFull() outbox.Message {
	r.tb.Helper()
	now := r.now().Truncate(time.Second)
	m := outbox.Message{
		ID: uuid.New(), Topic: "orders", Key: "the key", Type: "full", Payload: []byte{0, 255, '\n'}, ContentType: "application/x-full",
		Headers: map[string]string{"tenant": "ü"}, NotBefore: now.Add(-time.Hour), Expires: now.Add(time.Hour),
	}
	r.enqueue(m)
	lease := r.acquire(route("first reader"))
	got := r.expect(lease, m.Type)[0]
	r.settle(lease, sent(got)...)
	m.CreatedAt = got.Message.CreatedAt
	for field, value := range reflect.ValueOf(m).Fields() {
		if value.IsZero() && field.Name != "Replay" { // only a store sets that
			r.tb.Fatalf("the test has no value for the field %s", field.Name)
		}
	}
	r.whole(m, got)
	return m
}

// whole checks that a delivery has each field of the message.
func (r *storeRig[Tx]) whole(want outbox.Message, got storage.Delivery) {
	r.tb.Helper()
	if diff := differ(want, got.Message); diff != "" {
		r.tb.Fatalf("the message has changed:\n%s", diff)
	}
}

// adminCopyTests follow a message through each state in which a store may copy it. A retry removes its
// expiry, and so does the replay of a sent message.
func adminCopyTests[Tx any]() []storeTest[Tx] {
	request := func(action admin.Action, m outbox.Message, states ...outbox.State) admin.Request {
		return admin.Request{Action: action, Filter: admin.Filter{Route: "route", IDs: []uuid.UUID{m.ID}, States: states}}
	}
	return []storeTest[Tx]{
		{name: "each outcome keeps all fields", run: func(r *storeRig[Tx]) {
			m := r.enqueueFull()
			for name, first := range map[string]func(storage.Delivery, time.Duration) storage.Outcome{"untried": pending, "tried": retrying} {
				lease := r.acquire(route(name))
				r.settle(lease, first(r.expect(lease, m.Type)[0], time.Millisecond))
				parked := r.expect(lease, m.Type)[0]
				r.whole(m, parked)
				r.settle(lease, retrying(parked, 0))
				r.whole(m, r.expect(lease, m.Type)[0])
			}
		}},
		{name: "a retry and show keep all fields", run: func(r *storeRig[Tx]) {
			m := r.enqueueFull()
			lease := r.acquire()
			r.settle(lease, failed(r.expect(lease, m.Type)[0]))
			shown, err := r.admin().Show(r.ctx, m.ID)
			r.ok("show", err)
			r.whole(m, storage.Delivery{Message: shown[0].Message})
			r.acts(request(admin.Retry, m), m.Type)
			m.Expires = time.Time{}
			r.whole(m, r.hears(lease, m.Type)[0])
		}},
		{name: "a discard of a pending message keeps all fields", run: func(r *storeRig[Tx]) {
			m := r.enqueueFull()
			r.close(r.acquire())
			r.acts(request(admin.Discard, m, outbox.StatePending), m.Type)
			r.acts(request(admin.Retry, m, outbox.StateDiscarded), m.Type)
			m.Expires = time.Time{}
			r.whole(m, r.hears(r.acquire(), m.Type)[0])
		}},
		{name: "a replay keeps all fields", run: func(r *storeRig[Tx]) {
			m := r.enqueueFull()
			lease := r.acquire()
			r.settle(lease, sent(r.expect(lease, m.Type)...)...)
			r.acts(request(admin.Replay, m), m.Type)
			replayed := r.hears(lease, m.Type)[0]
			m.Expires, m.Replay = time.Time{}, replayed.Message.Replay
			r.whole(m, replayed)
			r.settle(lease, retrying(replayed, 0))
			r.whole(m, r.expect(lease, m.Type)[0])
		}},
		{name: "a replay of a skipped message keeps all fields", run: func(r *storeRig[Tx]) {
			m := r.enqueueFull()
			r.enqueue(outbox.Message{Topic: "other", Type: "later"})
			lease := r.acquire(topics("other"))
			r.settle(lease, sent(r.expect(lease, "later")...)...)
			r.close(lease)
			lease = r.acquire()
			r.acts(request(admin.Replay, m, admin.Skipped), m.Type)
			r.whole(m, r.hears(lease, m.Type)[0])
		}},
	}
}
