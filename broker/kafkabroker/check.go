package kafkabroker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that each broker answers at the address that Kafka
// advertises, that the topic exists, and that the client may write to it. It creates no topic.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found, started := outbox.Checked{Partly: p.template.Derived()}, time.Now()
	brokers, err := p.advertised(ctx)
	if err != nil {
		trouble := p.health.trouble(started)
		if ctx.Err() != nil {
			return found, classifyContextEnd(ctx, "kafkabroker: no answer", trouble)
		}
		return found, classify(fmt.Errorf("kafkabroker: %w", cmp.Or(trouble, err)), false)
	}
	if err := p.checkBrokers(ctx, brokers); err != nil || found.Partly {
		return found, err
	}
	topic := p.template.String()
	errs, err := topicErrors(ctx, p.client, []string{topic})
	if err == nil {
		err = errs[topic]
	}
	if err == nil {
		err = checkWrite(ctx, p.client, topic)
	}
	if err != nil {
		return found, classify(fmt.Errorf("%s: %w", errorPrefix(topic), err), false)
	}
	return found, nil
}

// brokersRequest returns a request for the brokers, without any topic.
func brokersRequest() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

// advertised returns the brokers that the cluster names.
func (p *Publisher) advertised(ctx context.Context) (_ []kmsg.MetadataResponseBroker, err error) {
	for _, broker := range slices.Concat(p.client.SeedBrokers(), p.client.DiscoveredBrokers()) {
		// Health reports a missing login when connections have closed often enough. Not every try
		// counts: the client may choose a connection that has just closed.
		for range 5 * proof {
			var resp *kmsg.MetadataResponse
			if resp, err = brokersRequest().RequestWith(ctx, broker); err == nil {
				return resp.Brokers, nil
			}
			if !isLost(err) || p.health.loginMissing() {
				break
			}
		}
	}
	return nil, err
}

// checkBrokers sends a request to each broker. One that does not answer may be restarting. If none
// answers, the addresses are wrong.
func (p *Publisher) checkBrokers(ctx context.Context, brokers []kmsg.MetadataResponseBroker) error {
	errs := make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, b := range brokers {
		asking.Go(func() {
			if _, err := brokersRequest().RequestWith(ctx, p.client.Broker(int(b.NodeID))); err != nil {
				errs[i] = connectError(b.Host, b.Port, err)
			}
		})
	}
	asking.Wait()
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) == 0 {
		return nil
	}
	if len(errs) == len(brokers) && ctx.Err() != context.Canceled {
		return classify(fmt.Errorf("kafkabroker: %w", wrongAddresses(errs[0])), false)
	}
	return classify(fmt.Errorf("kafkabroker: %d of %d brokers do not answer at their advertised.listeners: %w", len(errs), len(brokers), errs[0]), false)
}
