package rabbit_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// The server is killed after it was sent messages, and before its confirms come; or it
// stops in order then.
func TestServerEndsBetweenPublishAndConfirm(t *testing.T) {
	for _, name := range []string{"killed", "stopped"}[:testsize.PickWide(1, 2)] {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := ownRig(t)
			end := r.server.Kill
			if name == "stopped" {
				end = r.server.Stop
			}
			endMidConfirm(t, r, end)
		})
	}
}

func endMidConfirm(t *testing.T, r *rig, end func()) {
	queue := r.queue(quorum)
	way := brokertest.NewProxy(t, r.server.Addr())
	p := r.publisher(rabbitbroker.PublisherConfig{Server: r.at(way.Listen), RoutingKey: queue})
	known := brokertest.Orders(t, 20)
	brokertest.Publish(t, p, known...)
	// RabbitMQ 3.10 waits half a second before it saves that there is a new quorum queue;
	// one that was lost so never works again.
	r.eval("[dets:sync(Table) || Table <- dets:all()]")
	heal := way.Swallow()
	msgs := brokertest.Orders(t, 200)
	results := make(chan []outbox.Result, 1)
	go func() { results <- p.Publish(t.Context(), msgs) }()
	brokertest.Until(t, "the server has all", func() bool { return r.mustLeft(queue) == len(known)+len(msgs) })
	begun := time.Now()
	go end()
	brokertest.Wants(t, <-results, brokertest.Unavailable)
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("it took %v", took)
	}
	heal()
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Unreached)

	var log brokertest.Log
	var seen brokertest.Tally
	cfg := r.at(way.Listen)
	stop := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Server: cfg, Queue: queue, Logger: log.Logger()}), seen.Handle)
	brokertest.Until(t, "the consumer tries", func() bool { return strings.Contains(log.String(), "cannot receive; trying again") })
	if err := r.server.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.insist(p, msgs)
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == len(known)+len(msgs) && r.mustLeft(queue) == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	if strings.Contains(log.String(), r.server.Password()) {
		t.Error("the log has the password")
	}
}

// While the server is short of memory, or of disk space, it takes nothing: unavailable at
// once, and consumers go on.
func TestAlarms(t *testing.T) {
	t.Parallel()
	r := ownRig(t)
	t.Run("memory", func(t *testing.T) {
		alarm(t, r, "memory", "vm_memory_monitor:set_vm_memory_high_watermark(0.00001)", "vm_memory_monitor:set_vm_memory_high_watermark(0.8)")
	})
	t.Run("disk", func(t *testing.T) {
		alarm(t, r, "disk", `rabbit_disk_monitor:set_disk_free_limit("1000000GB")`, `rabbit_disk_monitor:set_disk_free_limit("1MB")`)
	})
}

func alarm(t *testing.T, r *rig, word, on, off string) {
	queue := r.queue(classic)
	p := r.to(queue)
	first := brokertest.Orders(t, 30)
	brokertest.Publish(t, p, first...)
	r.eval(on)
	t.Cleanup(func() { r.eval(off) })
	brokertest.Until(t, "there is an alarm", func() bool { return r.eval("rabbit_alarm:get_alarms()") != "[]" })

	// The first to publish hears of it, another connection, too; then nothing is sent.
	for name, p := range map[string]*rabbitbroker.Publisher{"a connection from before": p, "a new one": r.to(queue)} {
		begun := time.Now()
		for i, result := range p.Publish(t.Context(), brokertest.Orders(t, 200)) {
			if result.Err == nil || outbox.ClassOf(result.Err) != outbox.ClassUnavailable || outbox.IsTimeout(result.Err) {
				t.Errorf("%s: message %d: %v", name, i, result.Err)
			}
		}
		for range 20 {
			results := p.Publish(t.Context(), brokertest.Orders(t, 10))
			brokertest.Wants(t, results, brokertest.Unreached)
			if !strings.Contains(results[0].Err.Error(), word) {
				t.Errorf("%s: %v", name, results[0].Err)
			}
		}
		if took := time.Since(begun); took > 5*time.Second {
			t.Errorf("%s: it took %v", name, took)
		}
	}
	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), seen.Handle)
	brokertest.Until(t, "what is there is handled", func() bool { return seen.Distinct() >= len(first) })

	r.eval(off)
	msgs := brokertest.Orders(t, 100)
	r.insist(p, msgs)
	brokertest.Until(t, "all are handled", func() bool { return r.mustLeft(queue) == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	for i, m := range append(first, msgs...) {
		if seen.Times(m) == 0 {
			t.Errorf("message %d was not handled", i)
		}
	}
}

// A server ends with the process that started it, even if that is killed. The test runs itself
// once more, in a process of its own.
func TestServerEndsWithItsProcess(t *testing.T) {
	t.Parallel()
	const inner = "POSTRIDER_TEST_STARTS_RABBITMQ"
	if os.Getenv(inner) != "" {
		fmt.Println(newRig(t).server.Addr())
		select {}
	}
	dir, err := os.MkdirTemp("", "postrider-rabbit-killed-") // for what the killed process leaves
	if err == nil {
		err = os.Chmod(dir, 0o755) // the server is another user
	}
	if err != nil {
		t.Fatal(err)
	}
	defer brokertest.Until(t, "its folder can be removed", func() bool { return os.RemoveAll(dir) == nil })
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Stderr = append(os.Environ(), inner+"=yes", "TMPDIR="+dir), os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	addr, err := bufio.NewReader(out).ReadString('\n')
	if err := errors.Join(err, cmd.Process.Kill()); err != nil {
		t.Error(err)
	}
	_ = cmd.Wait() // it was killed
	brokertest.Until(t, "nobody listens", func() bool {
		conn, err := net.Dial("tcp", strings.TrimSpace(addr))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
}
