package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"time"
)

// wakeContenders are those that the command line names, or else the relay and its two peers.
func (b *bench) wakeContenders(self string) []idleContender {
	ids := b.contenders
	if len(ids) == 0 {
		ids = []string{"postrider", "river", graphileID}
	}
	return slices.DeleteFunc(idleContenders(self), func(c idleContender) bool {
		return !slices.Contains(ids, c.id) || c.queue == selfFilling{} // that one takes no second message
	})
}

// wakeSection measures the latency of the first message after a silence. An installation gives one
// sample per silence, so many wait at the same time.
func (b *bench) wakeSection(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	t := &table{title: "The first message after a silence",
		note: fmt.Sprintf("Commit to webhook, with default settings. Each of a contender's %d installations gets %d messages, each after at least %v of silence. "+
			"Only one message is on its way at a time.", b.installations, b.silences, b.idle),
		header: []string{"contender", "p50 ms", "p90 ms", "p99 ms", "largest ms", "messages"}}
	return b.withIdleContenders(ctx, b.wakeContenders(self), func(contenders []idleContender) error {
		// Autovacuum would analyze the catalogs of all the new databases just when the messages come.
		server, _, err := b.startServer(ctx, map[string]string{
			"autovacuum":      "off",
			"max_connections": strconv.Itoa(wakeConnections * len(contenders) * b.installations),
		})
		if err != nil {
			return err
		}
		defer server.Close()
		defer server.Immediate(ctx) // a clean stop would first write all the databases to the disk

		got := make([]steady, len(contenders))
		err = b.withInstallations(ctx, slices.Repeat(contenders, b.installations), server, func(ctx context.Context, all []*installation) error {
			return b.wake(ctx, all, got)
		})
		if err != nil {
			return err
		}
		for i, f := range got {
			slices.Sort(f.latencies)
			milliseconds := func(q float64) string { return fmt.Sprintf("%.1f", f.quantile(q)) }
			t.add(contenders[i].name, milliseconds(0.5), milliseconds(0.9), milliseconds(0.99), milliseconds(1), strconv.Itoa(len(f.latencies)))
		}
		return b.write(t)
	})
}

const (
	// wakeConnections is more than an installation and its producer need.
	wakeConnections = 16
	// wakeGap is the shortest time between two messages. A relay polls quickly for a while after its
	// message, and many that do so at once would delay the next one.
	wakeGap = 200 * time.Millisecond
)

// wake gives the installations their messages in turns, and adds the latencies to their contenders'.
func (b *bench) wake(ctx context.Context, all []*installation, got []steady) error {
	for round := 1; round <= b.silences; round++ {
		b.log.Info("silent", "round", round, "installations", len(all))
		for i, in := range all {
			// Without the random part, the message would fall into step with the polls after the previous one.
			silence := b.idle + rand.N(min(b.idle, time.Second))
			until(ctx, time.Now().Add(max(wakeGap, silence-time.Since(in.delivered))))
			took, err := in.deliver(ctx, round)
			if err != nil {
				return err
			}
			f := &got[i%len(got)]
			f.latencies = append(f.latencies, took.Seconds()*1000)
		}
	}
	return nil
}
