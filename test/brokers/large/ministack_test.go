package large

import (
	_ "embed"
	"fmt"
	"os/exec"
	"testing"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pypi"
)

//go:embed requirements.txt
var requirements []byte

//go:embed echo.py
var echo string

func TestOnMinistack(t *testing.T) {
	awsrig.UseMinistack(t)
	t.Run("TestOnlyLargePayloadsGoToS3", TestOnlyLargePayloadsGoToS3)
	t.Run("TestFetchFails", TestFetchFails)
	t.Run("TestObjectsGoWhenTheirTimeIsOver", TestObjectsGoWhenTheirTimeIsOver)
	t.Run("AWS's client reads our pointer, and we read its", extendedClient)
}

// The route has base64, and the message has more headers than SQS has attributes. Neither may hide
// the pointer.
func extendedClient(t *testing.T) {
	python, err := pypi.Install(t.Context(), "sqs-extended-client", requirements)
	must(t, err)
	r, msgs := newRig(t), largeOrders(t, 1)
	msgs[0].Headers = map[string]string{}
	for i := range 12 {
		msgs[0].Headers[fmt.Sprint("h", i)] = "x"
	}
	there, back := r.Queue("", nil), r.Queue("", nil)
	s := r.store(largepayload.Config{URL: "s3://" + r.bucket})
	r.All(s.Publisher(r.sqs(there, sqsbroker.Base64)), msgs)

	cmd := exec.CommandContext(t.Context(), python, "-c", echo, *r.URL(there), *r.URL(back), r.bucket)
	cmd.Env = append(programs.Environment(t, awsrig.Environment(r.Direct)...), "AWS_DEFAULT_REGION="+r.Direct.Region)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var seen brokertest.Tally
	brokertest.Consume(t, r.Consumer(sqsbroker.ConsumerConfig{Queue: back}), s.Fetch(seen.Handle))
	brokertest.Until(t, "the message is back", func() bool { return seen.Total() > 0 })
	if got := seen.Order()[0].Payload; string(got) != string(msgs[0].Payload)+"!" || len(r.keys()) != 2 {
		t.Errorf("%s came back, and the bucket has %v", got, r.keys())
	}
}
