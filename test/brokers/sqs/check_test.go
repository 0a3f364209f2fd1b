package sqs_test

import (
	"testing"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Whether messages can be published is told without publishing one.
func TestCheck(t *testing.T) {
	r := awsrig.New(t)
	to := func(queue string) *sqsbroker.Publisher {
		p, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: r.SQS, Queue: queue})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	queue := r.Queue("", nil)
	url := *r.URL(queue)
	for name, partly := range map[string]bool{queue: false, url: false, "{topic}": true} {
		if found := brokertest.Check(t, to(name)); found.Partly != partly || found.Unknown != "" {
			t.Errorf("%s: %+v", name, found)
		}
	}
	brokertest.CheckFails(t, to(queue+"-gone"), brokertest.Halted, "-gone")
	brokertest.CheckFails(t, to(url+"-gone"), brokertest.Halted, "-gone")

	defer r.Proxy.Reset()
	r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.AccessDenied()})
	brokertest.CheckFails(t, to(queue), brokertest.Halted, queue)
	brokertest.Check(t, to("{topic}")) // which may name a queue that is allowed
	if found := brokertest.Check(t, to(url)); found.Unknown == "" {
		t.Errorf("by its URL: %+v", found)
	}
	r.Proxy.Reset()
	r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.ExpiredCredentials()})
	brokertest.CheckFails(t, to("{topic}"), brokertest.Halted)
}
