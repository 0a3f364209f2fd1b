package conformance

import (
	"bytes"
	"maps"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
)

// isRun checks that the delivery has exactly the message of the run.
func (f *scheduleFixture[Tx]) isRun(d storage.Delivery, run schedules.Run) {
	f.tb.Helper()
	got, want := d.Message, run.Message()
	sameNames := got.ID == want.ID && got.Topic == want.Topic && got.Key == want.Key && got.Type == want.Type
	sameContent := got.ContentType == want.ContentType && bytes.Equal(got.Payload, want.Payload) && maps.Equal(got.Headers, want.Headers)
	if !sameNames || !sameContent || !got.NotBefore.IsZero() || !got.Expires.IsZero() {
		f.tb.Errorf("received\n%+v\nwant\n%+v", got, want)
	}
	if at, ok := schedules.TimeOf(&got); !ok || !at.Equal(run.At) {
		f.tb.Errorf("the message is a run: %t, at %v; want one at %v", ok, at, run.At)
	}
}

func (f *scheduleFixture[Tx]) testRunIsUnchanged() {
	row := nightly("cleanup")
	lease := f.acquire()
	f.quiet(lease) // a stream delivers only to a lease that has caught up
	f.declare(row)
	run := runOn(row, 2, "")
	f.enqueueRuns(run)
	fromLog := f.take(lease, 1)[0]
	f.isRun(fromLog, run)

	f.settle(lease, retrying(fromLog, time.Millisecond))
	parked := f.take(lease, 1)[0]
	f.isRun(parked, run)

	f.settle(lease, failed(parked))
	f.operate(admin.Operation{Action: admin.Retry, Route: "route", Seqs: []int64{parked.Seq}})
	f.close(lease)
	f.isRun(f.take(f.acquire(), 1)[0], run)
}

// twoRuns returns a lease of a route that holds failed keys. It has received the runs m1 and m2.
func (f *scheduleFixture[Tx]) twoRuns() *callFixture[Tx] {
	row := nightly("cleanup")
	f.declare(row)
	f.enqueueRuns(runOn(row, 2, "m1"))
	f.enqueueRuns(runOn(row, 3, "m2"))
	return f.receiveTwo()
}

func (f *scheduleFixture[Tx]) receiveTwo() *callFixture[Tx] {
	lease := f.acquire(hold(true))
	got := f.expect(lease, "m1", "m2")
	return &callFixture[Tx]{storeRig: f.storeRig, lease: lease, first: lease, m1: got[0], m2: got[1]}
}

// holdsKey checks whether m1, which has failed, blocks its key.
func (f *callFixture[Tx]) holdsKey(want bool) {
	f.tb.Helper()
	if s := f.standing(outbox.StateFailed); s.Holds != want {
		f.tb.Errorf("m1 blocks its key: %t, want %t", s.Holds, want)
	}
}

func (f *scheduleFixture[Tx]) testFailedRun() {
	c := f.twoRuns()
	f.settle(c.lease, retrying(c.m1, time.Millisecond), blocked(c.m2)[0])
	f.settle(c.lease, failed(f.expect(c.lease, "m1")[0]))
	f.settle(c.lease, sent(f.expect(c.lease, "m2")...)...)
	c.holdsKey(false)

	// A new lease applies its route's rule to the parked rows, and must not block the key either.
	f.close(c.lease)
	f.closedKeys(c.holder(hold(true)), nil)
}

func (f *scheduleFixture[Tx]) testFailedCall() {
	c := f.twoRuns()
	c.leave(time.Hour)
	holder := c.holder(hold(true))
	c.end(failed(c.m1))
	c.settles(holder, "m1", outbox.StateFailed)
	c.settles(holder, "m2", outbox.StatePending)
	c.holdsKey(false)
}

func (f *scheduleFixture[Tx]) testFailedHandBack() {
	c := f.twoRuns()
	c.handBack(failed(c.m1))
	c.holdsKey(false)
	f.closedKeys(c.holder(hold(true)), nil)
}

// A message with the topic, key, payload and headers of a run is no run, because it has another ID.
func (f *scheduleFixture[Tx]) testFailedCopy() {
	row := nightly("cleanup")
	m1, m2 := runOn(row, 2, "m1").Message(), runOn(row, 3, "m2").Message()
	m1.ID, m2.ID = uuid.New(), uuid.New()
	f.enqueue(m1, m2)
	c := f.receiveTwo()
	c.leave(time.Hour)
	holder := c.holder(hold(true))
	c.end(failed(c.m1))
	f.quiet(holder)
	c.holdsKey(true)
}
