// Package adminview has what the command line and the dashboard share on top of package admin. It reads
// filters, and presents messages, problems and the effects of actions.
package adminview

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// FilterNames are the names of the filters as URL parameters. Flags have a hyphen for the underscore.
var FilterNames = []string{"state", "route", "topic", "key", "no_key", "type", "since", "until", "error", "cause", "dropped", "message", "key_prefix", "header", "payload"}

// CheckRepeated rejects a parameter that is given n times and takes only one value.
func CheckRepeated(name string, n int) error {
	if n > 1 && name != "state" && name != "topic" && name != "message" {
		return ErrRepeated
	}
	return nil
}

// Errors for a filter that would not select what the operator meant.
var (
	ErrRepeated = errors.New("it is given twice, but takes one value: use one at a time")
	ErrEmpty    = errors.New("it is empty: give a value, or leave it out")
)

// Filter is an admin.Filter as an operator writes it. Each entry of States and Topics is a
// comma-separated list.
type Filter struct {
	States, Topics, Messages                []string
	Key                                     *string
	NoKey                                   bool
	Route, Type, Since, Until, Error, Cause string
	KeyPrefix, Header, Payload, Dropped     string
}

// FilterOf reads the filter in URL parameters.
func FilterOf(q url.Values) (Filter, error) {
	get := func(name string) string { return clean.Trim(q.Get(name)) }
	text := Filter{
		States: q["state"], Messages: Words(q["message"]), Route: get("route"), Topics: q["topic"], Type: q.Get("type"),
		Since: get("since"), Until: get("until"), Error: get("error"), Cause: get("cause"), Dropped: get("dropped"),
		KeyPrefix: q.Get("key_prefix"), Header: get("header"), Payload: get("payload"), NoKey: get("no_key") != "",
	}
	if text.NoKey && get("no_key") != "true" {
		return Filter{}, errors.New("give either a key or no_key=true")
	}
	if key := q.Get("key"); key != "" {
		text.Key = &key
	}
	return text, nil
}

// Parameters returns the URL parameters that FilterOf reads as f.
func Parameters(f admin.Filter) url.Values {
	q := url.Values{
		"route": {f.Route}, "type": {f.Type}, "error": {f.Error}, "cause": {f.Cause},
		"key_prefix": {f.KeyPrefix}, "header": {f.Header}, "payload": {f.Payload}, "dropped": {string(f.Dropped)},
	}
	for _, topic := range Topics(&f) {
		q.Add("topic", topics.EscapeCommas(topic))
	}
	for _, state := range f.States {
		q.Add("state", string(state))
	}
	for _, id := range f.IDs {
		q.Add("message", id.String())
	}
	for _, place := range f.Places {
		q.Add("message", place.String())
	}
	for name, t := range map[string]time.Time{"since": f.Since, "until": f.Until} {
		if !t.IsZero() {
			q.Set(name, t.UTC().Format(time.RFC3339Nano))
		}
	}
	if f.Key != nil {
		if q.Set("key", *f.Key); *f.Key == "" {
			q.Set("no_key", "true")
		}
	}
	maps.DeleteFunc(q, func(_ string, values []string) bool { return strings.Join(values, "") == "" })
	return q
}

// Words splits values at commas and spaces, and converts them to lower case.
func Words(values []string) []string {
	return strings.Fields(strings.ToLower(strings.ReplaceAll(strings.Join(values, " "), ",", " ")))
}

// Topics returns the topics of a parsed filter, or nil if it selects all.
func Topics(f *admin.Filter) []string {
	if f.Topic != "" {
		return []string{f.Topic}
	}
	return f.Topics
}

// Parse reports all mistakes together. now is the present time by the database's clock. prefix
// stands before the names of fields in errors.
func (f *Filter) Parse(now time.Time, prefix string) (admin.Filter, error) {
	out := admin.Filter{
		Route: f.Route, Key: f.Key, Type: f.Type, Error: f.Error, Cause: f.Cause,
		KeyPrefix: f.KeyPrefix, Header: f.Header, Payload: f.Payload, Dropped: admin.Fate(f.Dropped),
	}
	var errs []error
	if f.NoKey {
		if out.Key = new(""); f.Key != nil {
			errs = append(errs, fmt.Errorf("%skey: select either a key or the messages without one", prefix))
		}
	}
	for _, s := range Words(f.States) {
		out.States = append(out.States, outbox.State(s))
	}
	for _, list := range f.Topics {
		out.Topics = append(out.Topics, topics.Split(list)...)
	}
	out.Topics = slices.DeleteFunc(out.Topics, func(topic string) bool { return topic == "" })
	if len(out.Topics) <= 1 { // the database can filter by a single topic
		out.Topic, out.Topics = strings.Join(out.Topics, ""), nil
	}
	if out.States == nil && strings.Join(f.States, "") != "" { // such as "$A,$B"
		errs = append(errs, fmt.Errorf("%sstate: %w", prefix, ErrEmpty))
	}
	if Topics(&out) == nil && strings.Join(f.Topics, "") != "" {
		errs = append(errs, fmt.Errorf("%stopic: %w", prefix, ErrEmpty))
	}
	for _, m := range f.Messages {
		id, place, err := ParseMessage(m)
		switch {
		case err != nil:
			errs = append(errs, err)
		case place.Seq > 0:
			out.Places = append(out.Places, place)
		default:
			out.IDs = append(out.IDs, id)
		}
	}
	for _, t := range []struct {
		name, text string
		into       *time.Time
	}{{"since", f.Since, &out.Since}, {"until", f.Until, &out.Until}} {
		at, err := parseTime(t.text, now)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", prefix+t.name, err))
		}
		if *t.into = at; err == nil && t.name == "until" && t.text != "" && at.IsZero() { // it would mean no limit
			errs = append(errs, fmt.Errorf("%suntil: no message is that old", prefix))
		}
	}
	return out, errors.Join(append(errs, out.Validate())...)
}

// WithUnrouted lets a filter that names no state and no error also select messages that no route
// takes. Lists for people use it. Programs get such messages only if they ask for them.
func WithUnrouted(f admin.Filter) admin.Filter {
	if len(f.States) == 0 && f.Error == "" && f.Cause == "" {
		f.States = append(slices.Clone(admin.States), admin.NoRoute)
	}
	return f
}

// ParseMessage reads the ID or the reference of a message.
func ParseMessage(text string) (uuid.UUID, admin.Place, error) {
	if strings.Contains(text, "/") {
		place, err := admin.ParsePlace(text)
		return uuid.Nil, place, err
	}
	id, err := uuid.Parse(text)
	if err != nil || len(text) != 36 {
		return uuid.Nil, admin.Place{}, fmt.Errorf("%q is not a message: give its id, such as 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90, or its reference, such as 2/4711", text)
	}
	return id, admin.Place{}, nil
}

// parseTime reads a time, or how long ago it was. A time without a zone is in UTC, like all
// times in the output.
func parseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if d, err := syntax.ParseDuration(text); err == nil {
		return now.Add(-d), nil
	}
	if t, ok := syntax.ParseTime(text); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time: write how long ago, such as 90m or 2d, or a date, such as 2026-11-30T16:00:00Z", text)
}

// ParseFuture reads a time, or how long after now it is. A time without a zone is in UTC.
func ParseFuture(text string, now time.Time) (time.Time, error) {
	if d, err := syntax.ParseDuration(text); err == nil {
		return now.Add(d), nil
	}
	if t, ok := syntax.ParseTime(text); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%.80q is not a time: write how long from now, such as 90m or 2d, or a date, such as 2026-11-30T16:00:00Z", text)
}

// After returns the text with which a list continues.
func After(r *admin.Ref) string {
	if r == nil {
		return ""
	}
	return r.Route + "/" + r.Place.String()
}

// ParseAfter reads a result of After.
func ParseAfter(text string) (*admin.Ref, error) {
	if text == "" {
		return nil, nil
	}
	parts := strings.Split(text, "/")
	if n := len(parts); n >= 3 {
		shard, err1 := strconv.ParseUint(parts[n-2], 10, 16)
		seq, err2 := strconv.ParseUint(parts[n-1], 10, 63)
		if err1 == nil && err2 == nil {
			return &admin.Ref{Route: strings.Join(parts[:n-2], "/"), Place: admin.Place{Shard: int(shard), Seq: int64(seq)}}, nil
		}
	}
	return nil, fmt.Errorf("after %q: give the value that the previous page printed, such as orders/2/4711", text)
}
