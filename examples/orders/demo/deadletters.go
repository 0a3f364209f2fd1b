package demo

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/cloud"
	"github.com/postrider/postrider/examples/orders/page"
)

// shownLetters is how many dead letters of each queue the page lists.
const shownLetters = 10

// deadLetterQueues are those of the services on the emulated AWS. It implements page.DeadLetters.
type deadLetterQueues struct {
	client *sqs.Client
	names  []string
	mu     sync.Mutex // a list hides its letters from other lists
}

func (s *shop) deadLetterQueues() *deadLetterQueues {
	d := &deadLetterQueues{client: s.peers.queues}
	for _, r := range s.reactions {
		d.names = append(d.names, cloud.DeadLetterQueue(s.queue(r)))
	}
	return d
}

func (d *deadLetterQueues) List(ctx context.Context) ([]page.DeadLetter, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	lists := make([][]page.DeadLetter, len(d.names))
	var group errgroup.Group // each list waits for the end of its queue
	for i, name := range d.names {
		group.Go(func() (err error) {
			lists[i], err = d.list(ctx, name)
			return err
		})
	}
	err := group.Wait()
	return slices.Concat(lists...), err
}

func (d *deadLetterQueues) list(ctx context.Context, name string) (shown []page.DeadLetter, err error) {
	queue, err := sqsbroker.NewDeadLetters(sqsbroker.DeadLettersConfig{Client: d.client, Queue: name})
	if err != nil {
		return nil, err
	}
	letters, _, err := queue.List(ctx, shownLetters)
	for _, l := range letters {
		shown = append(shown, page.DeadLetter{Queue: name, Payload: string(l.Message.Payload), At: l.At})
	}
	return shown, err
}

func (d *deadLetterQueues) Clear(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range d.names {
		found, err := d.client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
		if err == nil {
			_, err = d.client.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: found.QueueUrl})
		}
		if err != nil {
			return fmt.Errorf("purge queue %q: %w", name, err)
		}
	}
	return nil
}
