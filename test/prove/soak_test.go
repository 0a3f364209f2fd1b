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

	"github.com/postrider/postrider/internal/pgserver"
	"github.com/postrider/postrider/internal/pgtest"
	"github.com/postrider/postrider/internal/shellword"
	"github.com/postrider/postrider/internal/testsize"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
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
			if !full && (i%3 != j || broker == "kafka") { // Kafka has a test of its own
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
					args = append(args, "--db", server.URL("postgres"), "--source", source, "--restart-db", crashCommand(t, server, &crashes))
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

// crashCommand returns a shell command that has this process kill the server and start it again.
func crashCommand(t *testing.T, server *pgserver.Server, crashes *atomic.Int64) string {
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
			if err := errors.Join(server.Kill(), server.Restart(t.Context())); err != nil {
				t.Error(err)
			}
			crashes.Add(1)
			fmt.Fprintln(answers)
		}
	}()
	return "echo >" + shellword.Quote(asks.Name()) + "; read done <" + shellword.Quote(answers.Name())
}
