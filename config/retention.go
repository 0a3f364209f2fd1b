package config

import (
	"strings"
	"time"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/relay"
)

// keepForever is the value of a setting that means "for ever".
const keepForever = "keep"

// maxRetention is longer than anybody needs. It also fits into a PostgreSQL interval in
// microseconds.
const maxRetention = 100 * 365 * 24 * time.Hour

// retention reads how long messages are kept. "0s" means until no route needs them. The
// relay uses the shortest duration for this.
func (l *loader) retention() (keep relay.Retention, set bool) {
	keep = relay.Retention{Sent: defaults.RetentionSent, Failed: relay.Keep}
	const zero = "0s for no longer than needed"
	v, set := l.pick("retention.sent")
	if set {
		keep.Sent = l.kept(v, keep.Sent, zero)
	}
	if v, ok := l.pick("retention.failed"); ok {
		if keep.Failed = l.kept(v, keep.Failed, zero); keep.Sent == relay.Keep && keep.Failed != relay.Keep {
			l.bad(v, "has no effect while retention.sent is keep, because a failed message stays as long as its row in the message table", "give retention.sent a duration, or remove this setting")
		}
	}
	return keep, set
}

// kept reads how long something is kept. zero explains the value 0s, for messages to the
// operator.
func (l *loader) kept(v value, fallback time.Duration, zero string) time.Duration {
	switch {
	case strings.EqualFold(v.text, keepForever):
		return relay.Keep
	case clean.Quoted(v.text), v.tag == "!!null": // usable reports these
	case v.text != "" && strings.Trim(v.text[:1], "0123456789") != "":
		l.bad(v, quote(v.shown)+" is neither a duration nor "+keepForever, "use a duration such as 24h, "+zero+", or "+keepForever)
		return fallback
	}
	return max(l.duration(v, fallback, 0, maxRetention), time.Nanosecond)
}

// checkHorizon warns if a message may come again after the consumers have forgotten it.
func (l *loader) checkHorizon(v value, rt *Route) {
	if rt.InboxRetention <= time.Nanosecond { // the consumers remember for ever, or have no inbox
		return
	}
	r := rt.Retry
	longest := float64(r.MaxAttempts-1) * (float64(r.Max)*(1+r.Jitter) + float64(rt.PublishTimeout))
	if !rt.RetrySet && rt.Order == string(relay.OrderKey) && rt.OnFailure == string(relay.Hold) {
		longest = float64(defaults.BlockingRetrySpan + (defaults.BlockingMaxAttempts-1)*rt.PublishTimeout)
	}
	if longest >= float64(rt.InboxRetention) {
		l.odd.add(v.at, v.setting, "retries of a message may take longer, up to "+short(time.Duration(min(longest, float64(maxRetention))).Round(time.Second))+
			", so consumers may handle a message twice", "make the consumers remember messages for longer, or lower max_attempts or max of retry")
	}
}
