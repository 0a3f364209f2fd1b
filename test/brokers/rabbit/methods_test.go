package rabbit_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// method is a method of AMQP 0-9-1: its class and its number.
type method struct{ class, number uint16 }

var (
	basicReject = method{60, 90}
	basicNack   = method{60, 120}
)

// watch leads to the server, and counts the methods that clients send.
func (r *rig) watch() (addr string, sent func(method) int) {
	r.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = l.Close() })
	var mu sync.Mutex
	counts := map[method]int{}
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", r.server.Addr())
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server); client.Close() }()
		_ = eachMethod(io.TeeReader(client, server), func(m method) {
			mu.Lock()
			defer mu.Unlock()
			counts[m]++
		})
	}
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
	return l.Addr().String(), func(m method) int {
		mu.Lock()
		defer mu.Unlock()
		return counts[m]
	}
}

// eachMethod reads what a client sends, until the end.
func eachMethod(client io.Reader, found func(method)) error {
	in := bufio.NewReader(client)
	if _, err := in.Discard(len("AMQP0091")); err != nil {
		return err
	}
	for {
		head := make([]byte, 7) // type, channel, size
		if _, err := io.ReadFull(in, head); err != nil {
			return err
		}
		payload := make([]byte, binary.BigEndian.Uint32(head[3:])+1) // and the frame's end
		if _, err := io.ReadFull(in, payload); err != nil {
			return err
		}
		if head[0] == 1 { // a method
			found(method{binary.BigEndian.Uint16(payload), binary.BigEndian.Uint16(payload[2:])})
		}
	}
}

// RabbitMQ learns which messages have failed. Since version 4.3, a quorum queue counts only
// those towards its delivery limit that come back with basic.reject
// (https://www.rabbitmq.com/docs/4.3/nack).
func TestOnlyFailuresAreRejected(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(quorum)
	addr, sent := r.watch()
	msgs := brokertest.Orders(t, 3)
	for i := range msgs {
		msgs[i].Key = "key"
	}
	brokertest.Publish(t, r.to(queue), msgs...)
	var seen brokertest.Tally
	blocked, release := make(chan struct{}), make(chan struct{})
	stop := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Server: r.at(addr), Queue: queue}), func(_ context.Context, m outbox.Message) error {
		if seen.Note(m) < 3 {
			return errors.New("once more")
		}
		close(blocked)
		<-release
		return nil
	})
	<-blocked // the first message was rejected twice, and two others wait for it
	if rejects, nacks := sent(basicReject), sent(basicNack); rejects != 2 || nacks != 0 {
		t.Errorf("%d messages came back with basic.reject, %d with basic.nack, want 2 and 0", rejects, nacks)
	}
	stopped := make(chan error)
	go func() { stopped <- stop() }()
	brokertest.Until(t, "the consumer is stopping", func() bool { return sent(method{60, 30}) == 1 }) // basic.cancel
	close(release)
	if err := <-stopped; err != nil {
		t.Error(err)
	}
	if rejects, nacks := sent(basicReject), sent(basicNack); rejects != 2 || nacks != 2 {
		t.Errorf("%d messages came back with basic.reject, %d with basic.nack, want 2 and 2", rejects, nacks)
	}
	if n := r.mustLeft(queue); n != 2 {
		t.Errorf("%d messages are left, want 2", n)
	}
}

// A message can fail after RabbitMQ has taken it back, because its handler ran for too long. A
// quorum queue of RabbitMQ 4.3 does not count this as a failure, until it is told. The test has a
// classic queue, which counts nothing, and a message with the header that such a quorum queue
// sets.
func TestLateFailureIsToldLater(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(classic)
	addr, sent := r.watch()
	way := brokertest.NewProxy(t, addr)
	r.must(func(ch *amqp.Channel) error {
		return put(ch, queue, amqp.Publishing{MessageId: "late", Headers: amqp.Table{"x-acquired-count": 1}})
	})
	var seen brokertest.Tally
	var log brokertest.Log
	begun, release := make(chan struct{}), make(chan struct{})
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Server: r.at(way.Listen), Queue: queue, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		if seen.Note(m) > 1 {
			return nil
		}
		close(begun)
		<-release
		return errors.New("too late")
	})
	<-begun
	way.Stop()
	brokertest.Until(t, "the consumer knows that its session has ended", func() bool { return log.Has("cannot receive") })
	if err := way.Start(); err != nil {
		t.Fatal(err)
	}
	close(release)
	brokertest.Until(t, "the message is handled", func() bool { return r.mustLeft(queue) == 0 })
	if rejects := sent(basicReject); rejects != 1 || seen.Total() != 2 {
		t.Errorf("it came back with basic.reject %d times, and was handled %d times, want 1 and 2", rejects, seen.Total())
	}
}
