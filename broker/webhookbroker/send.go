package webhookbroker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
)

// The status decides. The body is read only for the error's text, and to use the connection again.
const (
	mostBody    = 64 << 10
	waitForBody = 250 * time.Millisecond
)

// call is one call of Publish.
type call struct {
	*Publisher
	credentials credentials
	results     []outbox.Result
	away        sync.Map // by path: the error that makes further requests of this call useless
}

// item is one message that is being published.
type item struct {
	index       int
	message     *outbox.Message
	path, shown string
}

func (it item) Line() waves.Line { return waves.Line{Place: it.shown, Key: it.message.Key} }
func (it item) Index() int       { return it.index }

// send sends the items side by side. The caller's goroutine is one of the senders.
func (c *call) send(ctx context.Context, wave []item) {
	var next atomic.Int64
	sender := func() {
		for i := int(next.Add(1)) - 1; i < len(wave); i = int(next.Add(1)) - 1 {
			if err := c.sendOne(ctx, wave[i]); err != nil {
				c.results[wave[i].index].Err = fmt.Errorf("%s: %w", c.errorPrefix(wave[i].shown), err)
			}
		}
	}
	var others sync.WaitGroup
	for range min(len(wave), c.cfg.MaxCalls) - 1 {
		others.Go(sender)
	}
	sender()
	others.Wait()
}

func (c *call) sendOne(ctx context.Context, it item) error {
	leave, err := c.endpoints.enter(ctx, it.path)
	if err == nil {
		defer leave()
	}
	if ctx.Err() != nil {
		return outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("not sent: %w", ctx.Err())))
	}
	if err != nil {
		return outbox.Unsent(err)
	}
	if earlier, ok := c.away.Load(it.path); ok {
		return outbox.Unsent(earlier.(error))
	}
	err = c.post(ctx, it)
	if err != nil && outbox.ClassOf(err) == outbox.ClassUnavailable && !outbox.IsTimeout(err) && !outbox.IsAmbiguous(err) {
		c.away.Store(it.path, err)
	}
	return err
}

// post makes one request. It uses the transport itself: that follows no redirect, and its errors
// do not contain the URL.
func (c *call) post(outer context.Context, it item) error {
	ctx, cancel := context.WithTimeout(outer, c.cfg.Timeout)
	defer cancel()
	var connected atomic.Bool
	request, err := c.request(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}), it)
	if err != nil {
		return outbox.Unsent(outbox.Permanent(err))
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		if err = classifyFault(ctx, err); ctx.Err() != nil && outer.Err() == nil && outbox.IsTimeout(err) {
			err = outbox.TimedOut(fmt.Errorf("no answer within %v (#timeout= in the URL sets this limit): %w", c.cfg.Timeout, ctx.Err()))
		}
		if !connected.Load() {
			return outbox.Unsent(err)
		}
		if ctx.Err() == nil && !outbox.IsAlarm(err) {
			return outbox.Ambiguous(err) // the message may have made the receiver close the connection
		}
		return err
	}
	defer response.Body.Close()
	defer time.AfterFunc(waitForBody, cancel).Stop()
	var body []byte
	// After 101 the body is the connection itself, and the end of ctx would not end the read.
	if response.StatusCode != http.StatusSwitchingProtocols {
		body, _ = io.ReadAll(io.LimitReader(response.Body, mostBody)) // a part is enough
	}
	if err = c.classify(it.path, response, body); response.StatusCode == http.StatusTooManyRequests && outbox.SnoozeDelay(err) == 0 {
		return contract.Throttled(err)
	}
	return err
}

func (c *call) request(ctx context.Context, it item) (*http.Request, error) {
	target := c.url.Origin + it.path
	if c.url.Query != "" {
		target += "?" + c.url.Query
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(it.message.Payload))
	if err != nil {
		return nil, errors.New("the URL is not valid") // the error would show it
	}
	if request.Header, err = webhook.Encode(it.message); err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", "Postrider")
	// This header is not sent. It lets the transport repeat a request if the receiver closes an idle
	// connection at that very moment: https://pkg.go.dev/net/http#Transport
	request.Header["Idempotency-Key"] = nil
	return request, c.credentials.add(request.Header, it.message)
}
