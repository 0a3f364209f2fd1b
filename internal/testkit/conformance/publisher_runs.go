package conformance

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// publishRuns tests an outbox.Pipeliner. Each fault that the harness offers hits one run. The broker
// must then have a beginning of each run, with all that it has acknowledged.
func publishRuns(r *brokerRig) {
	publish := wrap.RunOf(r.Publisher)
	if publish == nil {
		return // the relay sends one message of a key at a time
	}
	const length, middle = 40, 20
	runs, acknowledged := map[string][]outbox.Message{}, map[string]int{}
	try := func(fault string, patience time.Duration, spoil func(*outbox.Message) (end func())) {
		r.until("the broker answers", func() bool { return r.publish(r.t, r.t.Context(), r.texts(1))[0].Err == nil })
		run := r.texts(length)
		for i := range run {
			if run[i].Key = fault; i%3 == 1 { // no message may get the values of its neighbour
				run[i].Type, run[i].Headers = "", map[string]string{"number": strconv.Itoa(i % 2), "shop": "north"}
			}
		}
		if end := spoil(&run[middle]); end != nil {
			defer end()
		}
		runs[fault], acknowledged[fault] = run, r.sendRun(publish, run, patience)
	}
	try("none", brokerPatience, func(*outbox.Message) func() { return nil })
	if acknowledged["none"] != length {
		r.t.Errorf("a healthy broker took %d of %d messages in runs", acknowledged["none"], length)
	}
	try("refused", brokerPatience, func(m *outbox.Message) func() { m.Payload = []byte{'{', 0, 0xff, '}'}; return nil })
	try("too large", brokerPatience, func(m *outbox.Message) func() { m.Payload = bytes.Repeat([]byte("x"), r.MaxBytes+1); return nil })
	if r.Picky != nil {
		try("picky", time.Second, func(m *outbox.Message) func() { m.Type = "unwelcome"; return r.Picky(m.Type) })
	}
	if r.Hang != nil {
		try("hangs", 100*time.Millisecond, func(*outbox.Message) func() { return r.Hang() })
	}
	try("none again", brokerPatience, func(*outbox.Message) func() { return nil })

	c := r.consume(nil)
	r.nothingLeft()
	c.end()
	for fault, run := range runs {
		if n := r.beginning(run, c.handled); n < acknowledged[fault] {
			r.t.Errorf("fault %q: %d messages were acknowledged, but only %d arrived", fault, acknowledged[fault], n)
		}
	}
}

// sendRun offers the rest of a run for as long as it advances. It returns how many were acknowledged.
func (r *brokerRig) sendRun(publish wrap.Run, run []outbox.Message, patience time.Duration) (sent int) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	for sent < len(run) {
		results := publish(ctx, run[sent:])
		failed := wrap.FirstError(results)
		if len(results) > len(run)-sent || failed >= 0 && failed != len(results)-1 {
			r.t.Fatalf("a run of %d has %d results, and its first error at %d", len(run)-sent, len(results), failed)
		}
		if failed >= 0 || len(results) == 0 {
			return sent + max(failed, 0)
		}
		sent += len(results)
	}
	return sent
}

// beginning checks that the messages of the run first arrived in order, without a gap. It counts them.
func (r *brokerRig) beginning(run, arrived []outbox.Message) int {
	var seen []uuid.UUID
	for _, m := range arrived {
		if m.Key != run[0].Key || slices.Contains(seen, m.ID) {
			continue
		}
		if diff := differArrived(run[len(seen)], m); diff != "" {
			r.t.Fatalf("fault %q: message %d of the run was due, but %.40s arrived:\n%.2000s", m.Key, len(seen), m.Payload, diff)
		}
		seen = append(seen, m.ID)
	}
	return len(seen)
}
