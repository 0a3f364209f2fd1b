package sns_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// The packages decode what boto3 and the AWS SDK for JavaScript receive: from SQS, and from SNS with
// and without raw delivery. The Endpoint must be ministack.
func inOtherLanguages(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Fatal(err)
	}
	project := npm.Project(t, "../../../examples/node") // it has the SDK
	if err := os.CopyFS(project, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	for script, program := range map[string]string{"receive.js": node, "receive.py": pyclient.Python(t)} {
		t.Run(script, func(t *testing.T) {
			r := newRig(t)
			msgs := brokertest.Orders(t, 4)
			msgs[1].Key, msgs[1].Payload, msgs[1].Headers = "Größe 📦", []byte(`{"path":"C:\\101 <é>"}`), map[string]string{"tenant": "é"}
			msgs[2].Key, msgs[2].Type, msgs[2].Headers = "", "", map[string]string{"no name of SQS": "", "content-type": "own"}
			msgs[3].Payload, msgs[3].ContentType = []byte{0, 0xff}, "application/octet-stream"

			topic, arn := r.topic("", nil)
			direct, raw, wrapped := r.Queue("", nil), r.queue(arn, true), r.queue(arn, false)
			toQueue, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: r.Queues, Queue: direct, Encoding: sqsbroker.Base64})
			if err != nil {
				t.Fatal(err)
			}
			r.All(toQueue, msgs)
			r.All(r.publisher(snsbroker.PublisherConfig{Topic: topic}), msgs[:3])
			r.All(r.publisher(snsbroker.PublisherConfig{Topic: topic, Encoding: snsbroker.Base64}), msgs[3:])

			env := programs.Environment(t, "AWS_ENDPOINT_URL="+os.Getenv(awsrig.EnvAWS), "no_proxy=127.0.0.1",
				"AWS_REGION=us-east-1", "AWS_DEFAULT_REGION=us-east-1", "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any")
			code, out, stderr := programs.Run(t, env, program, filepath.Join(project, script), strconv.Itoa(len(msgs)), direct, raw, wrapped)
			var got map[string]map[string]outbox.Message // by queue and id
			if err := json.Unmarshal([]byte(out), &got); err != nil || code != 0 {
				t.Fatalf("exit code %d, %v\n%s%s", code, err, out, stderr)
			}
			want := map[string]outbox.Message{}
			for _, m := range msgs {
				want[m.ID.String()] = m
			}
			for way, queue := range map[string]string{"SQS": direct, "SNS, raw": raw, "SNS, envelope": wrapped} {
				if diff := cmp.Diff(want, got[queue], cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("%s (-want +got):\n%s", way, diff)
				}
			}
		})
	}
}
