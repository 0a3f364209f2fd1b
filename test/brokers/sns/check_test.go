package sns_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// SNS acknowledges what it publishes to a topic without subscriptions, and drops it.
func TestCheckWarnsOfATopicWithoutSubscriptions(t *testing.T) {
	r := newRig(t)
	topic, arn := r.topic("", nil)
	for _, name := range []string{topic, arn} {
		found := brokertest.Check(t, r.publisher(snsbroker.PublisherConfig{Topic: name}))
		if len(found.Warnings) != 1 || !strings.Contains(found.Warnings[0].Problem, "has no subscription") || !strings.Contains(found.Warnings[0].Mend, arn) {
			t.Errorf("%s: %+v", name, found)
		}
	}
	r.queue(arn, true)
	p := r.publisher(snsbroker.PublisherConfig{Topic: topic})
	if found := brokertest.Check(t, p); len(found.Warnings) > 0 || found.Unknown != "" {
		t.Errorf("with a queue: %+v", found)
	}

	r.Proxy.Add(awsproxy.Rule{Target: "GetTopicAttributes", Fault: awsproxy.AccessDenied()})
	if found := brokertest.Check(t, p); len(found.Warnings) > 0 || found.Unknown == "" {
		t.Errorf("without the right to look: %+v", found)
	}
}

func TestCheckFindsWhatIsMissing(t *testing.T) {
	r := newRig(t)
	brokertest.CheckFails(t, r.publisher(snsbroker.PublisherConfig{Topic: awsrig.Name("-gone")}), brokertest.Halted, "-gone")
	derived := r.publisher(snsbroker.PublisherConfig{Topic: "{topic}"})
	if found := brokertest.Check(t, derived); !found.Partly || len(found.Warnings) > 0 {
		t.Errorf("%+v", found)
	}
	r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.ExpiredCredentials()})
	brokertest.CheckFails(t, derived, brokertest.Halted)
	if n := r.Proxy.Requests("Publish") + r.Proxy.Requests("PublishBatch"); n != 0 {
		t.Errorf("%d messages were published", n)
	}
}
