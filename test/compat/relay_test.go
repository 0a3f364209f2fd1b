package compat

import (
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/telemetry"
	"github.com/postrider/postrider/test/compat/shop"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/programs"
)

// The released README's shop places an order, its relay command sends the event with
// the attributes of then, and its three addresses answer.
func TestReleasedReadme(t *testing.T) {
	db, rig := pgtest.Database(t), awsrig.New(t)
	queue := rig.Queue("", nil)
	env := programs.Environment(t, "AWS_REGION="+awsemulator.Region, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_ENDPOINT_URL="+*rig.Direct.BaseEndpoint)
	if code, _, stderr := programs.Run(t, env, programs.Postrider, "migrate", "up", "--db", db); code != 0 {
		t.Fatal(stderr)
	}
	pool, err := pgxpool.New(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	if _, err := pool.Exec(t.Context(), `CREATE TABLE orders (id text)`); err != nil {
		t.Fatal(err)
	}
	if err := shop.PlaceOrder(t.Context(), pool, "4711", []byte(`{"orderId":"4711"}`)); err != nil {
		t.Fatal(err)
	}
	p := programs.Start(t, env, programs.Postrider, "relay", "--db", db, "--to", "sqs://"+queue, "--http", "127.0.0.1:0")
	var got []types.Message
	programs.Eventually(t, "the event comes", nil, func() error {
		got = append(got, rig.Waiting(queue)...)
		return programs.Unless(len(got) > 0, "nothing has come")
	})
	if body := aws.ToString(got[0].Body); body != `{"orderId":"4711"}` {
		t.Errorf("the body is %s", body)
	}
	for name, want := range map[string]string{"postrider-topic": "orders", "postrider-key": "4711", "EventType": "order.created", "content-type": "application/json", "postrider-id": ""} {
		if value, ok := got[0].MessageAttributes[name]; !ok || want != "" && aws.ToString(value.StringValue) != want {
			t.Errorf("attribute %s is %q, want %q; there are %v", name, aws.ToString(value.StringValue), want, got[0].MessageAttributes)
		}
	}
	monitor := "http://" + p.Said(" http=")
	for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
		response, err := http.Get(monitor + path)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK || path == "/metrics" && !strings.Contains(string(text), "\npostrider_") {
			t.Errorf("%s: %s, %v\n%.500s", path, response.Status, err, text)
		}
	}
	p.Stop()
}

// Each metric of the released version is there, with the labels that it had.
func TestReleasedMetrics(t *testing.T) {
	descs := make(chan *prometheus.Desc, 1000)
	for _, c := range []prometheus.Collector{
		telemetry.NewCollector(func() relay.Stats { return relay.Stats{} }), telemetry.NewTimings(),
		telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return admin.Status{}, nil }}),
		telemetry.NewStreamCollector(telemetry.StreamConfig{Stats: func() telemetry.StreamStats { return telemetry.StreamStats{} }}),
	} {
		c.Describe(descs)
	}
	close(descs)
	labels := map[string][]string{}
	form := regexp.MustCompile(`fqName: "([^"]+)".*variableLabels: \{([^}]*)\}`)
	for d := range descs {
		m := form.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("not understood: %s", d)
		}
		labels[m[1]] = strings.Split(m[2], ",")
	}
	text, err := os.ReadFile("testdata/" + first + "/metrics.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		name, had, _ := strings.Cut(strings.TrimSpace(line), " ")
		has, ok := labels[name]
		if !ok {
			t.Errorf("%s is gone", name)
		}
		for label := range strings.SplitSeq(had, ",") {
			if ok && !slices.Contains(has, label) {
				t.Errorf("%s has lost the label %s", name, label)
			}
		}
	}
}
