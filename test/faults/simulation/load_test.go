package simulation

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// load enqueues messages.
type load struct {
	Name   string // unique in a plan
	Topics []string
	Type   string
	Count  int
	Over   time.Duration // 0: a burst
	Bytes  int           // the largest payload has about this size

	Keys      int  // k0, k1, …
	OwnKeys   bool // no other load has its keys, and its messages go to them in turn
	TopicKeys bool // the key is the topic, as for the runs of a schedule
	Hot       int  // percent of the messages that have k0
	Keyless   int  // percent
	Tenants   int  // of this load alone; they share the keys, or with OwnKeys get the messages in turn

	PerTransaction int
	Open           time.Duration // a tenth of the transactions, and the first, stay open this long while others commit
	Rollback       int           // percent of the transactions after the first

	Scheduled int // percent
	Delay     time.Duration
	Expiring  int           // percent
	Lifetime  time.Duration // from when the message is due

	Takes   time.Duration // the first call of a handler or a webhook with each message
	Answers []answer      // the messages get these in turn, as their first answer
}

func (l load) run(w *world) {
	var open sync.WaitGroup
	defer open.Wait()
	size := max(l.PerTransaction, 1)
	for first := 0; first < l.Count; first += size {
		random := w.random("transaction", l.Name, first)
		tx := &transaction{span: span{w.now(), forever}, rollback: random.IntN(100) < l.Rollback && first > 0}
		var msgs []outbox.Message
		for i := first; i < min(first+size, l.Count); i++ {
			msgs = append(msgs, l.message(w, tx, i, w.random("message", l.Name, i)))
		}
		write := func(open time.Duration) {
			if w.db.commitOrder {
				w.locked(func() { tx.checkedFrom = w.now() + w.scale(open) })
			}
			ok := w.ok("enqueue", w.db.enqueue(msgs, w.scale(open), tx.rollback))
			w.locked(func() { tx.to, tx.rollback = w.now(), tx.rollback || !ok })
			w.logf("%s.%d and %d more are written, rollback: %t", l.Name, first, len(msgs)-1, tx.rollback)
		}
		if l.Open > 0 && first/size%10 == 0 {
			open.Go(func() { write(l.Open) })
		} else {
			write(0)
		}
		w.sleep(max(l.Over*time.Duration(len(msgs))/time.Duration(l.Count), time.Microsecond))
	}
}

// message draws and records a message.
func (l load) message(w *world, tx *transaction, i int, random *rand.Rand) outbox.Message {
	chance := func(percent int) bool { return random.IntN(100) < percent }
	m := &message{
		id: uuid.New(), name: fmt.Sprint(l.Name, ".", i), topic: pick(random, l.Topics...), key: fmt.Sprint("k", random.IntN(max(l.Keys, 1))),
		load: l.Name, tx: tx, index: i, on: make([]delivery, len(w.plan.Routes)),
	}
	m.takes, m.eventType = l.Takes, l.Type
	if len(l.Answers) > 0 {
		m.firstAnswer = l.Answers[i%len(l.Answers)]
	}
	if l.OwnKeys {
		m.key = fmt.Sprint(l.Name, "-k", i%max(l.Keys, 1))
	}
	if l.TopicKeys {
		m.key = m.topic
	}
	if chance(l.Hot) {
		m.key = "k0"
	}
	if chance(l.Keyless) {
		m.key = ""
	}
	if l.Bytes > 0 {
		m.padding = random.IntN(l.Bytes) >> random.IntN(4) // most are much smaller
	}
	out := outbox.Message{ID: m.id, Topic: m.topic, Key: m.key, Type: l.Type, Payload: m.payload()}
	if chance(l.Scheduled) {
		m.notBefore = tx.from + w.scale(l.Delay)
		out.NotBefore = w.epoch.Add(m.notBefore)
	}
	if chance(l.Expiring) {
		m.expires = max(tx.from, m.notBefore) + max(w.scale(l.Lifetime), time.Millisecond)
		out.Expires = w.epoch.Add(m.expires)
	}
	if l.Tenants > 0 {
		tenant := random.IntN(l.Tenants)
		if l.OwnKeys {
			tenant = i % l.Tenants
		}
		m.tenant = fmt.Sprint(l.Name, tenant)
		out.Headers = map[string]string{tenantHeader: m.tenant}
	}
	w.locked(func() { w.messages, w.byID[m.id] = append(w.messages, m), m })
	return out
}
