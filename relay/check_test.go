package relay_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// checked is a publisher whose destination hangs when it is looked at, then fails, and
// then answers.
type checked struct {
	membroker.Publisher
	asked atomic.Int32
}

func (c *checked) Check(ctx context.Context) (outbox.Checked, error) {
	switch c.asked.Add(1) {
	case 1:
		<-ctx.Done()
		return outbox.Checked{}, ctx.Err()
	case 2:
		return outbox.Checked{}, outbox.Refused(errors.New("no such stream"))
	}
	return outbox.Checked{Warnings: []outbox.Warning{{Problem: "nobody listens", Mend: "listen"}}}, nil
}

type wrapped struct{ outbox.Publisher }

func (w wrapped) Unwrap() outbox.Publisher { return w.Publisher }

// A relay warns once of a destination that does not keep messages, as soon as that
// answers. Nothing waits for it, neither a publish nor a stop.
func TestDestinationThatKeepsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		publisher := &checked{Publisher: membroker.Publisher{Broker: broker}}
		config := relay.Config{Store: store, Routes: []relay.Route{orders(wrapped{publisher})}, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		_, stop := start(t, config)
		numbers(t, store, 10, "a")
		time.Sleep(time.Second)
		wantInOrder(t, broker.Messages("orders"), 10)
		time.Sleep(time.Hour)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if text := log.String(); strings.Count(text, "level=WARN") != 1 || !strings.Contains(text, `route=orders problem="nobody listens" fix=listen`) {
			t.Errorf("it logs %s", text)
		}

		if text := log.String(); strings.Count(text, "level=ERROR") != 1 || !strings.Contains(text, "no such stream") {
			t.Errorf("of the refusal it logs %s", text)
		}

		publisher.asked.Store(0)
		_, stop = start(t, config)
		time.Sleep(time.Second)
		begun := time.Now()
		if err := stop(); err != nil || time.Since(begun) > time.Second || publisher.asked.Load() != 1 {
			t.Errorf("%v after %v, asked %d times", err, time.Since(begun), publisher.asked.Load())
		}
	})
}
