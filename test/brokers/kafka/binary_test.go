package kafka_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/pypi"
)

func TestBinaryKeys(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	url := "kafka://" + r.Seeds()[0] + "/" + topic
	binary := open(t, url+"?binary_keys=true&transactional_id="+r.name)
	lease, end := binary.Fence("orders", 0)
	defer end()
	cases := []struct {
		publisher outbox.Publisher
		key, want string
	}{{binary, `\x0001`, "\x00\x01"}, {lease, `\xff80`, "\xff\x80"}, {binary, "", ""}, {binary, `\x`, ""}, {open(t, url), `\x0001`, `\x0001`}}
	msgs, keys := orders(t, len(cases)), map[string]string{}
	for i, c := range cases {
		msgs[i].Key, keys[msgs[i].ID.String()] = c.key, c.key
		brokertest.Publish(t, c.publisher, msgs[i])
	}
	for _, key := range []string{"4711", `\x0`, `\xzz`} {
		invalid := orders(t, 1)
		invalid[0].Key = key
		classes(t, key, binary.Publish(t.Context(), invalid)[0].Err, outbox.ClassPermanent, false)
	}
	r.once(topic, msgs...)
	for i, record := range r.records(topic) {
		if c := cases[i]; string(record.Key) != c.want || (record.Key == nil) != (c.key == "") {
			t.Errorf("%q became %#v", c.key, record.Key)
		}
	}
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, func(ctx context.Context, m outbox.Message) error {
		if want := keys[m.ID.String()]; m.Key != want {
			t.Errorf("the consumer gets the key %q, want %q", m.Key, want)
		}
		return seen.Handle(ctx, m)
	})
	brokertest.Until(t, "a consumer gets all", func() bool { return seen.Distinct() == len(msgs) })
}

// Confluent's library writes and reads the framing. The registry is that library's in-memory one.
func TestSchemaRegistryRecipe(t *testing.T) {
	t.Parallel()
	r := &rig{onlyApache(t).Access, nil, newName(), t}
	must := func(err error) {
		t.Helper()
		if errors.Is(err, pypi.ErrNoPython) {
			t.Skip(err)
		} else if err != nil {
			t.Fatal(err)
		}
	}
	requirements, err := os.ReadFile("testdata/registry-requirements.txt")
	must(err)
	python, err := pypi.Install(t.Context(), "schema-registry", requirements)
	must(err)
	page, err := os.ReadFile("../../../docs/brokers/kafka.md")
	must(err)
	recipe := filepath.Join(t.TempDir(), "recipe.py")
	must(os.WriteFile(recipe, regexp.MustCompile("(?s)```python\n(.*?)```").FindSubmatch(page)[1], 0o600))

	url, topic := pgtest.Database(t), r.topic(1, nil)
	db, err := pgxpool.New(t.Context(), url)
	must(err)
	t.Cleanup(db.Close)
	_, err = pgstore.Migrate(t.Context(), db, pgstore.Options{Shards: 1})
	must(err)
	route := relay.Route{Name: "orders", Topics: []string{"orders"}, Publisher: open(t, "kafka://"+r.Seeds()[0]+"/"+topic+"?binary_keys=true")}
	running, err := pgrelay.New(db, "", relay.Config{Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	must(err)
	stopped := make(chan error)
	go func() { stopped <- running.Run(t.Context()) }()
	t.Cleanup(func() { must(<-stopped) })

	command := exec.CommandContext(t.Context(), python, "-B", "testdata/registry.py", recipe, r.Seeds()[0], topic)
	command.Env = append(os.Environ(), "PYTHONPATH=../../../clients/python/src", "DATABASE_URL="+url, "SCHEMA_REGISTRY_URL=mock://registry")
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
