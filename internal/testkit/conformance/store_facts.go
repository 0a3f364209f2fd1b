package conformance

import (
	"fmt"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// everyWait has one wait for each reason that leaves a message unsent.
var everyWait = []waits.Wait{
	{},
	{Reason: waits.Running, For: "web-1", Call: waits.Call{Token: "A-B", Crashes: 2}},
	{Reason: waits.CutOff},
	{Reason: waits.Undecided},
	{Reason: waits.Turn},
	{Reason: waits.Turn, For: "https://shop:8443/hook"},
	{Reason: waits.Outage, For: "shop: orders"},
	{Reason: waits.Topic},
	{Reason: waits.TopicDropped},
	{Reason: waits.Snoozed},
	{Reason: waits.NoFunction},
	{Reason: waits.Incomplete},
}

// ourSentences returns each text that a relay stores for a fact.
func ourSentences() (texts []string) {
	for _, facts := range []waits.Facts{{Wait: waits.Wait{Reason: waits.Succeeded}}, {GiveUp: new("declined")}} {
		texts = append(texts, (&storage.Outcome{Facts: facts}).Text())
	}
	for _, wait := range everyWait[1:] {
		texts = append(texts, (&storage.Outcome{Facts: waits.Facts{Wait: wait}}).Text())
	}
	return append(texts, `its handler was still running when relay "web-1" stopped`)
}

// factTests test what a parked row keeps beside its state.
func factTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "a message comes with the facts of its outcome", run: (*storeRig[Tx]).testFacts},
		{name: "an error can have any text", run: (*storeRig[Tx]).testErrorsLikeOurSentences},
		{name: "a retry voids a give-up", run: (*storeRig[Tx]).testRetryOfGiveUp},
		{name: "a message that has begun stays so", run: (*storeRig[Tx]).testBegun},
		{name: "a discarded message keeps its error", run: (*storeRig[Tx]).testErrorOfDiscarded},
	}
}

// cycle settles an outcome for each delivery that makes it due at once, and returns the deliveries that follow.
func (r *storeRig[Tx]) cycle(lease storage.Lease, ds []storage.Delivery, outcome func(i int) storage.Outcome) []storage.Delivery {
	r.tb.Helper()
	outcomes, index := make([]storage.Outcome, len(ds)), map[int64]int{}
	for i, d := range ds {
		outcomes[i], index[d.Seq] = outcome(i), i
		outcomes[i].Delivery, outcomes[i].RetryAfter = d, time.Microsecond
	}
	r.settle(lease, outcomes...)
	again := make([]storage.Delivery, len(ds))
	for _, d := range r.take(lease, len(ds)) {
		again[index[d.Seq]] = d
	}
	return again
}

// Each round moves the waits on by one, so each replaces another. The first parks from the message table.
func (r *storeRig[Tx]) testFacts() {
	r.enqueue(messages("", numbered(len(everyWait))...)...)
	lease := r.acquire()
	got := r.take(lease, len(everyWait))
	for round, giveUp := range []*string{new("é \"declined\"\n"), nil, new(""), new(strings.Join(ourSentences(), " ")), nil} {
		factsOf := func(i int) waits.Facts {
			return waits.Facts{Wait: everyWait[(i+round)%len(everyWait)], GiveUp: giveUp, Begun: true}
		}
		got = r.cycle(lease, got, func(i int) storage.Outcome {
			return storage.Outcome{State: outbox.StatePending, Attempts: 1, Facts: factsOf(i)}
		})
		for i, d := range got {
			want := factsOf(i)
			if giveUp != nil && want.Wait.Reason == waits.TopicDropped {
				want.Wait = d.Wait // a failed message has no give-up
			}
			if diff := cmp.Diff(want, d.Facts); diff != "" {
				r.tb.Errorf("round %d (-want +got):\n%s", round, diff)
			}
		}
	}
}

func (r *storeRig[Tx]) testErrorsLikeOurSentences() {
	texts := ourSentences()
	for _, text := range ourSentences() {
		texts = append(texts, strings.ToUpper(text), "then "+text)
	}
	r.enqueue(messages("", numbered(len(texts))...)...)
	lease := r.acquire()
	got := r.take(lease, len(texts))
	for _, class := range []string{"", outbox.ClassRetryable.String()} {
		got = r.cycle(lease, got, func(i int) storage.Outcome {
			return storage.Outcome{State: outbox.StateRetrying, Attempts: 1, Error: texts[i], Class: class}
		})
		listed := map[int64]admin.Standing{}
		for _, m := range r.list(admin.Filter{}, 100) {
			listed[m.Seq] = m.Standing
		}
		for i, d := range got {
			if s := listed[d.Seq]; d.State != outbox.StatePending || d.Facts != (waits.Facts{Begun: true}) || s.Wait != (waits.Wait{}) || s.Error != texts[i] {
				r.tb.Errorf("%q comes as %s with %+v, and is listed as %+v", texts[i], d.State, d.Facts, s)
			}
		}
		if s := r.routeStatus("route"); s.Parked[0].Snoozed > 0 || s.LastError != texts[len(texts)-1] || s.LastReason != waits.None {
			r.tb.Errorf("the status is %+v", s)
		}
	}
}

func (r *storeRig[Tx]) testRetryOfGiveUp() {
	r.enqueue(messages("", numbered(2)...)...)
	lease := r.acquire()
	got := r.take(lease, 2)
	snoozed, waiting := retrying(got[0], time.Hour), pending(got[1], time.Hour)
	snoozed.GiveUp, waiting.GiveUp, waiting.Attempts = new("declined"), new("declined"), 1
	r.settle(lease, snoozed, waiting)
	r.operate(admin.Operation{Action: admin.Retry, Route: "route", Seqs: []int64{got[0].Seq, got[1].Seq}})
	for _, d := range r.take(lease, 2) {
		if d.GiveUp != nil || !d.Begun {
			r.tb.Errorf("after a retry, %s has %+v", d.Message.Type, d.Facts)
		}
	}
}

func (r *storeRig[Tx]) testBegun() {
	first := []storage.Outcome{
		{State: outbox.StatePending},
		{State: outbox.StatePending, Facts: waits.Facts{Begun: true}},
		{State: outbox.StatePending, Facts: because(waits.CutOff)},
		{State: outbox.StateRetrying, Facts: because(waits.Snoozed)},
	}
	r.enqueue(messages("", numbered(len(first))...)...)
	lease := r.acquire()
	got := r.cycle(lease, r.take(lease, len(first)), func(i int) storage.Outcome { return first[i] })
	for i := range got {
		got[i].Begun = false // only the row knows
	}
	got = r.cycle(lease, got, func(int) storage.Outcome { return waitingForTurn(storage.Delivery{}) })
	if begun := fmt.Sprint(got[0].Begun, got[1].Begun, got[2].Begun, got[3].Begun); begun != "false true true true" {
		r.tb.Errorf("begun: %s", begun)
	}
}

func (r *storeRig[Tx]) testErrorOfDiscarded() {
	r.enqueue(message("", "a"))
	lease := r.acquire()
	snooze := snoozed(storage.Delivery{})
	d := r.cycle(lease, r.take(lease, 1), func(int) storage.Outcome { return snooze })[0]
	r.operate(admin.Operation{Action: admin.Discard, Route: "route", Seqs: []int64{d.Seq}})
	r.settle(lease, pending(d, time.Millisecond))
	if s := r.list(admin.Filter{}, 1)[0].Standing; s.State != outbox.StateDiscarded || s.Error != snooze.Error || s.Wait != snooze.Wait {
		r.tb.Errorf("the message is %+v", s)
	}
}

func (f *callFixture[Tx]) testGiveUpInLeftCall() {
	left := f.leased(time.Hour)
	left.Attempts, left.GiveUp = 1, new("declined")
	f.handBack(left, blocked(f.m2)[0])
	cutOff := left
	cutOff.RetryAfter, cutOff.Wait = time.Millisecond, waits.Wait{Reason: waits.CutOff}
	f.end(cutOff)
	if d := f.expect(f.holder(), "m1")[0]; d.Wait != cutOff.Wait || d.GiveUp == nil || *d.GiveUp != "declined" {
		f.tb.Errorf("m1 has %+v", d.Facts)
	}
}
