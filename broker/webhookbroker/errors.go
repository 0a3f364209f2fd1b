package webhookbroker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// errGone has one text for all messages, so that they form one group of failures.
var errGone = errors.New(errortext.WebhookAnswer("410 Gone", "") + ", so no more messages are sent to this URL; once it is available again, retry the failed messages to resume delivery")

const (
	longestRetryAfter = time.Hour
	shownBody         = 200 // bytes
)

// Cloudflare answers with codes of its own if it has trouble with the receiver behind it. The codes
// between these say that it could not reach the receiver.
const (
	statusCDNBadAnswer = 520
	statusCDNTimeout   = 524
	statusCDNLast      = 530
)

// classify decides what an answer means. It stops or throttles the path if the answer asks for it.
func (c *call) classify(path string, response *http.Response, body []byte) error {
	status := response.StatusCode
	if status/100 == 2 {
		return nil
	}
	if status == http.StatusGone {
		c.endpoints.stop(path)
		return outbox.Permanent(errGone)
	}
	err := c.describe(response, body)
	if text := response.Header.Get(webhook.HeaderSnooze); text != "" {
		if seconds, invalid := strconv.ParseFloat(strings.TrimSuffix(text, "s"), 64); invalid == nil && seconds >= 0 && seconds <= maxSnooze.Seconds() {
			return outbox.Snooze(time.Duration(seconds*float64(time.Second)), err)
		}
		err = fmt.Errorf("%w; its header %s is ignored: it must be a number of seconds, up to %.0f", err, webhook.HeaderSnooze, maxSnooze.Seconds())
	}
	if wait, ok := retryAfter(response.Header, time.Now()); ok && wait > 0 {
		c.endpoints.throttle(path, wait, err)
		return outbox.Unavailable(err)
	}
	switch status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return outbox.Unavailable(err)
	case http.StatusRequestTimeout, http.StatusBadGateway, http.StatusGatewayTimeout, statusCDNBadAnswer, statusCDNTimeout:
		return outbox.Ambiguous(err)
	case http.StatusRequestEntityTooLarge:
		return outbox.Permanent(fmt.Errorf("%w: raise the receiver's limit, or %s", err, wire.TooLargeAdvice))
	case http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		return outbox.Permanent(err)
	case http.StatusProxyAuthRequired:
		return outbox.Refused(err)
	case http.StatusUnauthorized, http.StatusForbidden:
		return outbox.Ambiguous(outbox.Refused(contract.Denied(err)))
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		// Proxies also answer so during a deployment. So unlike a missing queue, this is never permanent.
		if !c.path.real.Derived() {
			return outbox.Ambiguous(outbox.Refused(err))
		}
	}
	switch {
	case status/100 == 3:
		return outbox.Ambiguous(outbox.Refused(err))
	case status > statusCDNBadAnswer && status <= statusCDNLast:
		return outbox.Unavailable(err)
	case response.Header.Get(webhook.HeaderError) == webhook.Permanent:
		return outbox.Permanent(err)
	}
	return outbox.Retryable(err)
}

// maxSnooze is the limit of outbox.Snooze. A larger number is probably a timestamp.
const maxSnooze = 10 * 365 * 24 * time.Hour

// describe returns an error with the status and the receiver's own words.
func (c *call) describe(response *http.Response, body []byte) error {
	status := strings.TrimSpace(strconv.Itoa(response.StatusCode) + " " + http.StatusText(response.StatusCode))
	quote := func(text string) string {
		return strconv.Quote(clean.Cut(strings.Join(strings.Fields(c.hide(text)), " "), shownBody))
	}
	if to, err := response.Location(); err == nil && response.StatusCode/100 == 3 {
		return errors.New(errortext.WebhookRedirect(status, quote(brokerurl.ShownWebhook(to.String()))) + ": redirects are not followed, so write the final URL")
	}
	if words := quote(string(body)); words != `""` {
		return errors.New(errortext.WebhookAnswer(status, words))
	}
	return errors.New(errortext.WebhookAnswer(status, ""))
}

// retryAfter reads the header Retry-After: a number of seconds, or a date (RFC 9110, 10.2.3). A date
// is by the receiver's clock, so it is compared with the answer's own date.
func retryAfter(h http.Header, now time.Time) (wait time.Duration, ok bool) {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, longestRetryAfter), true
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	if theirs, err := http.ParseTime(h.Get("Date")); err == nil {
		now = theirs
	}
	return max(0, min(until.Sub(now), longestRetryAfter)), true
}

// classifyFault classifies the error of a request without an answer.
func classifyFault(ctx context.Context, err error) error {
	if wrong := wrongSetting(err); wrong != nil {
		return outbox.Refused(wrong)
	}
	switch {
	case ctx.Err() != nil:
		return answer.ClassifyContextEnd(ctx, fmt.Errorf("no answer: %w", ctx.Err()))
	case netconn.IsSetting(err):
		return outbox.Refused(err)
	case netconn.IsTimeout(err):
		return outbox.TimedOut(err)
	}
	return outbox.Unavailable(err)
}
