package kafkabroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/outbox"
)

// transactionTimeout is how long Kafka waits for a silent relay before it ends its transaction.
// The next owner of the shard may end it earlier. Until then, consumers that read committed
// records wait.
const transactionTimeout = 40 * time.Second

// Fence implements outbox.Fencer. It returns a publisher for one lease. That publisher has its own
// client and publishes in transactions, with the transactional id PREFIX-route-shard. Once the
// publisher of the next lease has published, Kafka rejects this one. Without a
// PublisherConfig.TransactionalID, Fence returns nil and nothing is fenced.
func (p *Publisher) Fence(route string, shard int) (outbox.Publisher, func()) {
	if p.transactionalID == "" {
		return nil, nil
	}
	f := &fenced{publisher: p, id: fmt.Sprintf("%s-%s-%d", p.transactionalID, route, shard)}
	return f, f.close
}

// fenced publishes under one lease. Each call is a transaction:
//
//	claim the id → begin → publish → is the lease still ours? → commit → wait for the markers
//
// The transactions serve only the fence. Kafka reliably checks that a producer was the last to
// claim the id only when a transaction begins or ends. So the other messages are committed even
// if one message is refused.
//
// If we claimed the id while the lease was ours, the next owner claims it later and shuts us
// out. If we claimed it after the lease had ended, we have shut out the next owner. Then we
// must commit nothing, so the deadline is checked between the claim and the commit. The next
// owner takes its lease again and claims the id again.
type fenced struct {
	publisher *Publisher
	id        string

	mu        sync.Mutex     // held during a transaction: there is one at a time
	producer  *Publisher     // has the transactional id; nil if there is none, or if its state was in doubt
	fencedErr error          // the final error, once another producer has claimed the id
	closing   sync.WaitGroup // clients that are being closed
}

// claim identifies a producer since it last claimed its transactional id.
type claim struct {
	producer int64
	epoch    int16
}

// errClaimedAgain means that the client has claimed the id again during a transaction. It does
// so if a batch is refused while later ones are in flight.
var errClaimedAgain = outbox.Unavailable(errors.New("a rejected message aborted the transaction"))

// Publish implements outbox.Publisher. Only one call runs at a time.
func (f *fenced) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.publish(ctx, msgs)
}

// publish publishes the messages in one transaction. If refused messages have ended the
// transaction, it publishes the others again.
func (f *fenced) publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results, err := f.transaction(ctx, msgs, (*Publisher).publish)
	if err == nil {
		return results
	}
	var taken []int
	for i := range results {
		if results[i].Err == nil {
			taken = append(taken, i)
			results[i] = outbox.Result{Err: err}
		}
	}
	if errors.Is(err, errClaimedAgain) && 0 < len(taken) && len(taken) < len(msgs) {
		rest := make([]outbox.Message, len(taken))
		for i, at := range taken {
			rest[i] = msgs[at]
		}
		for i, result := range f.publish(ctx, rest) {
			results[taken[i]] = result
		}
	}
	return results
}

type publishFunc func(*Publisher, context.Context, []outbox.Message, lastOffsets) []outbox.Result

// transaction publishes the messages in one transaction. If it returns an error, Kafka has
// stored none of them, unless the commit was sent. The error applies to all
// messages without an error of their own.
func (f *fenced) transaction(ctx context.Context, msgs []outbox.Message, publish publishFunc) ([]outbox.Result, error) {
	results, stored := make([]outbox.Result, len(msgs)), lastOffsets{}
	begun, err := f.begin(ctx)
	if err == nil {
		results = publish(f.producer, ctx, msgs, stored)
		err = f.checkCommit(ctx, begun, results)
	}
	if err != nil {
		err = outbox.Unsent(f.classify(err))
		for i, r := range results {
			if r.Err != nil && outbox.ClassOf(r.Err) == outbox.ClassUnavailable {
				results[i].Err = outbox.Unsent(r.Err)
				if f.fencedErr != nil {
					results[i].Err = f.fencedErr
				}
			}
		}
	} else if err = f.commit(ctx, begun, stored); err != nil {
		err = f.classify(err)
	}
	if err != nil {
		f.dropProducer()
	}
	return results, err
}

// begin begins a transaction. It first claims the id if no claim is in force.
func (f *fenced) begin(ctx context.Context) (claim, error) {
	if f.fencedErr != nil {
		return claim{}, f.fencedErr
	}
	if f.producer == nil {
		h := &health{}
		f.publisher.opening.Lock()
		client, err := kgo.NewClient(slices.Concat(producerOptions(h), f.publisher.leaseClient, fenceOptions(f.id))...)
		f.publisher.opening.Unlock()
		if err != nil {
			return claim{}, err
		}
		f.producer = newPublisher(client, h, f.publisher.template)
		f.producer.tombstones, f.producer.binaryKeys = f.publisher.tombstones, f.publisher.binaryKeys
	}
	c, err := f.producer.claim(ctx)
	if err != nil {
		return c, err
	}
	return c, f.producer.client.BeginTransaction()
}

// claim claims the id, or returns the claim that is in force.
func (p *Publisher) claim(ctx context.Context) (c claim, err error) {
	started := time.Now()
	down := p.whileUp(ctx, func(ctx context.Context) { c.producer, c.epoch, err = p.client.ProducerID(ctx) })
	switch {
	case err == nil:
		return c, nil
	case down != nil:
		return c, down
	case ctx.Err() != nil:
		return c, classifyContextEnd(ctx, "no answer", p.health.trouble(started))
	case isLost(err): // the client gives up at once, before health can know why
		_, _ = p.advertised(ctx)
		return c, cmp.Or(p.health.trouble(started), err)
	default:
		return c, err
	}
}

// whileUp makes a request that the client would repeat forever. It gives up if the cluster is down, and returns why.
func (p *Publisher) whileUp(ctx context.Context, request func(context.Context)) (down error) {
	started := time.Now()
	work, giveUp := context.WithCancel(ctx)
	a := attempt{done: make(chan struct{})}
	go func() {
		defer close(a.done)
		request(work)
	}()
	down = a.wait(ctx, p.health, started)
	giveUp()
	<-a.done
	return down
}

// checkCommit reports why the transaction must not be committed, or nil.
func (f *fenced) checkCommit(ctx context.Context, begun claim, results []outbox.Result) error {
	for _, r := range results {
		if r.Err != nil && outbox.ClassOf(r.Err) == outbox.ClassUnavailable {
			return fmt.Errorf("not sent, because another message of its transaction failed: %w", r.Err) // it may still be in flight
		}
	}
	permit := f.producer.acquirePermit(ctx, allPermits) // waits until the client has finished every record
	if permit == nil {
		return classifyContextEnd(ctx, "not committed", nil)
	}
	defer permit.release()
	// No record is left to abort. But while the client is still registering a topic, it would
	// not commit the records that it has sent there. This call waits for the registration.
	if err := f.producer.client.AbortBufferedRecords(ctx); err != nil {
		return err
	}
	now, err := f.producer.claim(ctx)
	switch {
	case err != nil:
		return err
	case now != begun:
		return errClaimedAgain
	case deadlinePassed(ctx):
		return outbox.TimedOut(errors.New("not committed, because no time was left"))
	default:
		return nil
	}
}

// commit commits the transaction, and waits until its partitions know it.
func (f *fenced) commit(ctx context.Context, begun claim, stored lastOffsets) error {
	var err error
	down := f.producer.whileUp(ctx, func(ctx context.Context) { err = f.producer.client.EndTransaction(ctx, kgo.TryCommit) })
	if err != nil {
		if ctx.Err() != nil {
			return classifyContextEnd(ctx, "no answer to the commit", nil)
		}
		return cmp.Or(down, err)
	}
	if err := f.producer.awaitMarkers(ctx, begun.producer, stored); err != nil {
		return err
	}
	if deadlinePassed(ctx) { // the markers may be aborts of the shard's next owner
		return outbox.TimedOut(errors.New("committed, but no time was left to check it"))
	}
	return nil
}

// deadlinePassed reports whether the deadline has passed by the monotonic clock or by the wall
// clock. The two differ after the machine has slept. After a pause of the process, the clocks
// may show the end before the context does.
func deadlinePassed(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	now := time.Now()
	return ok && (!now.Before(deadline) || !now.Round(0).Before(deadline.Round(0)))
}

// classify gives an error its class. If another producer has claimed the id, it sets fencedErr.
func (f *fenced) classify(err error) error {
	switch {
	case f.fencedErr != nil:
		return f.fencedErr
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch), errors.Is(err, kerr.InvalidTxnState):
		f.fencedErr = outbox.Fenced(fmt.Errorf("%s: another relay has taken the shard over, or another outbox has the same transactional_id, or a transaction took longer than %v: %w",
			f.name(), transactionTimeout, err))
		return f.fencedErr
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		err = fmt.Errorf("%w: allow it: kafka-acls.sh --add --allow-principal User:NAME --operation Write --transactional-id %s --resource-pattern-type prefixed",
			err, f.publisher.transactionalID)
	}
	err = fmt.Errorf("%s: %w", f.name(), err)
	if _, ok := errors.AsType[*outbox.Error](err); !ok {
		err = classify(err, false)
	}
	if outbox.ClassOf(err) != outbox.ClassUnavailable {
		return outbox.Unavailable(err) // no message caused the error
	}
	return err
}

func (f *fenced) name() string { return "kafkabroker: transactional id " + strconv.Quote(f.id) }

// dropProducer closes the producer without committing. Kafka ends its transaction when somebody
// claims the id again.
func (f *fenced) dropProducer() {
	if f.producer != nil {
		f.closing.Go(f.producer.client.Close)
		f.producer = nil
	}
}

func (f *fenced) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dropProducer()
	f.closing.Wait()
}

func fenceOptions(id string) []kgo.Opt {
	return []kgo.Opt{kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout)}
}

// checkFence reports what is wrong with the options for the clients of leases.
func checkFence(cfg *PublisherConfig) error {
	switch {
	case cfg.TransactionalID == "":
		return nil
	case len(cfg.LeaseClient) == 0:
		return errors.New("transactional id: the options for the clients of leases are missing: give at least kgo.SeedBrokers")
	}
	if err := kgo.ValidateOpts(slices.Concat(producerOptions(&health{}), cfg.LeaseClient, fenceOptions(cfg.TransactionalID))...); err != nil {
		return fmt.Errorf("clients of leases: %w", err)
	}
	return nil
}
