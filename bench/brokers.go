package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/outbox"
)

// brokerBatch is how many messages a call publishes: the most that a relay hands to
// Publish at a time.
const brokerBatch = 500

// brokersSection: what a publisher takes beyond the client library that it stands on.
func (b *bench) brokersSection(ctx context.Context) (err error) {
	servers, err := buildServers(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, servers.remove()) }()
	t := &table{title: "Publishers beside their client libraries",
		note: fmt.Sprintf("Messages per second in calls of %d, one after the other, for %v each in turns. The bare loop has the same client, properties, batch and durability, and looks after no keys, no refusals and no link.",
			brokerBatch, b.span),
		header: []string{"broker", "bare loop", "publisher", "ratio", "remark"}}
	msgs := make([]outbox.Message, brokerBatch)
	for i := range msgs {
		m := contender.NewMessage(i)
		msgs[i] = outbox.Message{Topic: "orders", Key: m.Key, Type: "order.created", ContentType: outbox.DefaultContentType, Payload: m.Payload}
		if msgs[i].ID, err = outbox.NewID(); err != nil {
			return err
		}
	}
	for _, broker := range measuredBrokers {
		if err := b.measureBroker(ctx, servers, broker, msgs, t); err != nil {
			return fmt.Errorf("%s: %w", broker.name, err)
		}
	}
	return b.write(t)
}

func (b *bench) measureBroker(ctx context.Context, servers servers, broker measuredBroker, msgs []outbox.Message, t *table) (err error) {
	start, server := broker.start, broker.name
	if server == "kafka" && kafkaServer() != server {
		server, broker.remark = "kfake", "kfake, in memory, since there is no Java"
	}
	if start == nil {
		start = func(ctx context.Context) (string, func() error, error) { return servers.start(ctx, server) }
	}
	url, stop, err := start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	bare, closeBare, err := broker.bare(ctx, url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeBare()) }()
	publisher, closePublisher, err := broker.publisher(url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closePublisher()) }()
	calls := []func(context.Context, []outbox.Message) error{bare, func(ctx context.Context, msgs []outbox.Message) error {
		for _, result := range publisher.Publish(ctx, msgs) {
			if result.Err != nil {
				return result.Err
			}
		}
		return nil
	}}
	for _, call := range calls { // connections are there, and names are known
		if err := call(ctx, msgs); err != nil {
			return err
		}
	}
	var rates [2]spread
	var ratio spread
	for round := range b.rounds {
		for _, at := range turn(2, round) {
			begun, n := time.Now(), 0
			for time.Since(begun) < b.span {
				for i := range msgs { // or a broker would drop what it knows
					msgs[i].Replay++
				}
				if err := calls[at](ctx, msgs); err != nil {
					return err
				}
				n += len(msgs)
			}
			rates[at] = append(rates[at], float64(n)/time.Since(begun).Seconds())
		}
		ratio = append(ratio, rates[1][round]/rates[0][round])
		b.log.Info("published", "round", round+1, "broker", broker.name, "bare_per_second", int(rates[0][round]), "per_second", int(rates[1][round]))
	}
	t.add(broker.name, rates[0].rate(), rates[1].rate(), ratio.span(2), broker.remark)
	return nil
}

// kafkaServer returns the name of the best Kafka that this machine can run.
func kafkaServer() string {
	if _, err := exec.LookPath("java"); err != nil {
		return "kfake"
	}
	return "kafka"
}

// servers is the folder of the program that runs the brokers, which is in the module of
// the tests.
type servers string

const serversSource = "github.com/postrider/postrider/test/internal/destinations/serve"

func buildServers(ctx context.Context) (servers, error) {
	dir, err := os.MkdirTemp("", "bench-brokers-")
	if err != nil {
		return "", err
	}
	s := servers(dir)
	if out, err := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", s.program(), serversSource).CombinedOutput(); err != nil {
		return "", errors.Join(fmt.Errorf("build %s: %w\n%s", serversSource, err, out), s.remove())
	}
	return s, nil
}

func (s servers) program() string { return filepath.Join(string(s), "serve") }
func (s servers) remove() error   { return os.RemoveAll(string(s)) }

// start runs a broker as a process of its own, and returns where to publish.
func (s servers) start(ctx context.Context, args ...string) (url string, stop func() error, err error) {
	cmd := exec.CommandContext(ctx, s.program(), args...)
	var said bytes.Buffer
	cmd.Stderr = &said
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	stop = func() error {
		_ = stdin.Close()
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("%w\n%s", err, &said)
		}
		return nil
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", nil, errors.Join(err, stop())
	}
	if url = strings.TrimSpace(line); url == "" {
		return "", nil, errors.Join(errors.New("the broker does not start"), stop())
	}
	return url, stop, nil
}
