package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"

	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// startFar starts a broker whose answers are late by some milliseconds. It works for Kafka, and for
// brokers that tell their clients no further addresses.
func startFar(ctx context.Context, name string, late int) (d destinations.Destination, err error) {
	delay := func(address string) (string, error) {
		p := toxiproxy.NewProxy(toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()), name, "127.0.0.1:0", address)
		_, err := p.Toxics.AddToxicJson(strings.NewReader(fmt.Sprintf(`{"type": "latency", "attributes": {"latency": %d}}`, late)))
		err = errors.Join(err, p.Start()) // it ends with the process
		return p.Listen, err
	}
	if name == "kafka" {
		k, err := kafkaserver.StartKafka(ctx, kafkaserver.Options{Links: 1, Proxy: delay})
		if err != nil {
			return d, err
		}
		far, _, err := k.Linked()
		if err = errors.Join(err, k.CreateTopic(ctx, "orders", 4, nil)); err != nil {
			return d, errors.Join(err, k.Close())
		}
		return destinations.Destination{To: "kafka://" + far.Seeds()[0] + "/orders", Close: k.Close}, nil
	}
	if d, err = destinations.Start[name](ctx); err != nil {
		return d, err
	}
	to, err := url.Parse(d.To)
	if err == nil {
		to.Host, err = delay(to.Host)
	}
	if err != nil {
		return d, errors.Join(err, d.Close())
	}
	d.To = to.String()
	return d, nil
}
