package prove

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// Relays are killed and PostgreSQL crashes, with each way to read and each broker. The short size
// gives each broker only one way.
func TestSoak(t *testing.T) {
	t.Parallel()
	full := testsize.Full()
	var kills, crashes atomic.Int64
	t.Cleanup(func() { t.Logf("%d relays were killed, and PostgreSQL crashed %d times", kills.Load(), crashes.Load()) })
	for i, broker := range []string{"sqs", "kafka, fenced", "nats", "redis", "rabbitmq", "kafka"} {
		for j, source := range []string{"sqlite", "poll", "wal"} {
			if !testsize.Wide() && (i%3 != j || broker == "kafka") { // Kafka has a test of its own
				continue
			}
			t.Run(broker+"/"+source, func(t *testing.T) {
				t.Parallel()
				to, env := startBroker(t, broker)
				args := []string{"--to", to, "--rounds", fmt.Sprint(testsize.Pick(1, 10))}
				faults := "kill-all,broker-half-open"
				if full {
					faults += ",kill,kill,kill,kill,freeze"
				} else if broker == "kafka, fenced" { // beside other tests, a transaction can outlast the usual lease
					args = append(args, "--lease", "5s")
				}
				if source != "sqlite" {
					server := pgtest.Server(t)
					crash := commandFor(t, func() error {
						crashes.Add(1)
						return errors.Join(server.Kill(), server.Restart(t.Context()))
					})
					args = append(args, "--db", server.URL("postgres"), "--source", source, "--restart-db", crash)
					faults += ",db-restart"
				}
				r := passes(t, env, append(args, "--faults", faults)...)
				streaming, longest := 0, int64(0)
				for _, f := range r.Faults {
					kills.Add(map[string]int64{"kill": 1, "kill-all": 2}[f.Kind])
					if longest = max(longest, f.LongestWait); f.Streaming {
						streaming++
					}
				}
				if full && source == "wal" && streaming == 0 {
					t.Error("no fault has hit a stream")
				}
				t.Logf("%s, %s: %d faults (%d while streaming), %d messages, %d duplicates, longest wait %d ms", strings.Split(r.Run.Database, ",")[0],
					strings.Split(r.Run.Destination, ",")[0], len(r.Faults), streaming, r.Committed, r.Duplicates, longest)
			})
		}
	}
}

// The consumer reads on after a crash of the broker, and the run still deletes its stream.
func TestBrokerRestart(t *testing.T) {
	t.Parallel()
	server := redisserver.ForTest(t, redisserver.Options{})
	before := server.PID()
	crash := commandFor(t, func() error { server.Kill(); return server.Run(t.Context()) })
	passes(t, nil, "--to", server.URL(), "--faults", "broker-restart", "--restart-broker", crash, "--rounds", fmt.Sprint(testsize.Pick(1, 2)))
	client := server.Client()
	defer client.Close()
	if keys, err := client.DBSize(t.Context()).Result(); err != nil || keys != 0 || server.PID() == before {
		t.Errorf("%d keys are left (%v); the process was %d, and is %d", keys, err, before, server.PID())
	}
}

func startBroker(t *testing.T, name string) (to string, env []string) {
	t.Helper()
	if name == "sqs" {
		return "sqs:", []string{"AWS_ENDPOINT_URL=" + awsrig.Endpoint(t), "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=emulator", "AWS_SECRET_ACCESS_KEY=emulator"}
	}
	d, err := destinations.Start[name](t.Context())
	skipWithoutKafka(t, err)
	t.Cleanup(func() { must(t, d.Close()) })
	return d.To, nil
}

func skipWithoutKafka(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, kafkaserver.ErrOnlyKfake) {
		t.Skip(err)
	}
	must(t, err)
}

// commandFor returns a shell command that has this process call do.
func commandFor(t *testing.T, do func() error) string {
	t.Helper()
	pipe := func() *os.File {
		name := filepath.Join(t.TempDir(), "pipe")
		must(t, syscall.Mkfifo(name, 0o600))
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		must(t, err)
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	asks, answers := pipe(), pipe()
	go func() {
		for {
			if _, err := asks.Read(make([]byte, 1)); err != nil {
				return
			}
			if err := do(); err != nil {
				t.Error(err)
			}
			fmt.Fprintln(answers)
		}
	}()
	return "echo >" + cmdline.Quote(asks.Name()) + "; read done <" + cmdline.Quote(answers.Name())
}
