package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/relay"
)

// readiness checks whether messages flow. It is safe for concurrent use.
type readiness struct {
	ctx     context.Context // ends when the relay must stop
	relay   *relay.Relay
	db      database.Database
	log     *logWatch
	command func(words string) string // config.Config.Command
	// handlers says that the routes deliver to handlers. Their author has written no route or destination.
	handlers bool

	mu    sync.Mutex
	asked time.Time
	last  error // result of the last ping
}

// The shortest times between two pings of the database. They limit the cost of requests to
// /readyz. While the database is away, each ping is a new connect.
const (
	askEvery     = 500 * time.Millisecond
	askAwayEvery = 2 * time.Second
)

// awayForLong is how long a destination must be away before the relay is not ready. So one refused
// request does not change the answer.
const awayForLong = 3 * time.Second

// ask returns the reasons why messages do not flow. reasons is empty if they flow. notes
// contains other facts that an operator should know: a destination among several that is
// away, paused routes, and changes that were made to the log by hand.
func (r *readiness) ask() (reasons, notes []string) {
	if r.ctx.Err() != nil {
		return []string{"stopping"}, nil
	}
	if err := r.ping(); err != nil {
		reasons = append(reasons, "the database does not answer: "+display.OneText(err))
	}
	reasons, notes = r.ofRoutes(reasons)
	return reasons, append(notes, r.log.notes()...)
}

// ofRoutes adds to the reasons what the relay knows without asking the database.
func (r *readiness) ofRoutes(reasons []string) (all, notes []string) {
	stats := r.relay.Stats()
	idle := func(r relay.RouteStats) bool { return !r.Begun }
	if reasons == nil && (len(stats.Routes) == 0 || slices.ContainsFunc(stats.Routes, idle)) {
		reasons = append(reasons, "starting")
	}
	for i := range stats.Routes {
		bad, note := r.routeReasons(&stats.Routes[i])
		reasons, notes = append(reasons, bad...), append(notes, note...)
	}
	return reasons, notes
}

func (r *readiness) routeReasons(route *relay.RouteStats) (reasons, notes []string) {
	noun, destination := "route", "its destination"
	if r.handlers {
		noun, destination = "handler", "a service that it needs"
	}
	say := func(to *[]string, format string, args ...any) {
		*to = append(*to, noun+" "+route.Name+": "+public(fmt.Sprintf(format, args...)))
	}
	if route.Paused {
		say(&notes, "paused by an operator, resume it with: %s", r.command("resume "+cmdline.Quote(route.Name)))
	}
	if unfit := route.Unfit; unfit != "" {
		if r.handlers {
			unfit = clean.HideCause(unfit)
		}
		say(&reasons, "%s", unfit)
	}
	if route.Stalled != "" {
		say(&reasons, "%s", route.Stalled)
	}
	// If only one of several destinations is away, an operator should know it, but the
	// relay still works.
	to := &reasons
	if route.DestinationsKnown > 1 && route.DestinationsAway < route.DestinationsKnown {
		to = &notes
	}
	named := false
	for _, d := range route.Destinations {
		name := destination
		if d.Name != "" {
			name += " " + d.Name
		}
		switch {
		case d.Alarm:
			say(to, "action needed: %s: %s", name, r.cause(d.Error))
		case !d.Since.IsZero() && time.Since(d.Since) < awayForLong:
			say(&notes, "%s has been unavailable since %s: %s", name, since(d.Since), r.cause(d.Error))
		case !d.Since.IsZero():
			say(to, "%s has been unavailable since %s: %s", name, since(d.Since), r.cause(d.Error))
		default:
			continue
		}
		named = true
	}
	switch {
	case named:
	case route.Alarm:
		say(to, "action needed: %s", r.cause(route.LastError))
	case route.BreakerOpen:
		say(to, "%s has been unavailable since %s: %s", destination, since(route.BreakerSince), r.cause(route.LastError))
	}
	if !route.ReadingStopped.IsZero() {
		say(&reasons, "the relay has read nothing since %s, because too many messages wait for slow or unavailable keys, tenants or destinations", since(route.ReadingStopped))
	}
	if failing := route.ShardsFailing; len(failing) > 0 {
		more := ""
		if len(failing) > 1 {
			more = fmt.Sprintf(" and %d more", len(failing)-1)
		}
		say(&reasons, "delivery on shard %d%s has been stalled since %s: %s", failing[0].Shard, more, since(failing[0].Since), failing[0].Error)
	} else if route.ShardsHeld == 0 && route.Quota > 0 && !route.Paused {
		to = &reasons
		if r.handlers { // the others keep shards with long calls, perhaps until a deploy stops them
			to = &notes
		}
		say(to, "the relay waits for another relay's lease of its %s, and starts automatically when that lease is released or expires", phrase.Count(route.Quota, "shard"))
	}
	return reasons, notes
}

// cause returns the error of a delivery, unless it is a handler's.
func (r *readiness) cause(err string) string {
	if r.handlers {
		return clean.HiddenError
	}
	return err
}

// brokenResponse is how net/http begins an error that quotes a response which it cannot parse.
const brokenResponse = "transport connection broken: "

// public removes responses and passwords from a text that needs no login. Redact comes last,
// because it can remove the words that mark a response.
func public(text string) string {
	if before, _, found := strings.Cut(text, brokenResponse); found {
		text = before + brokenResponse + "(hidden)"
	}
	return config.Redact(errortext.HideReceiversWords(text))
}

func since(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (r *readiness) ping() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	every := askEvery
	if r.last != nil {
		every = askAwayEvery
	}
	if time.Since(r.asked) < every {
		return r.last
	}
	ctx, cancel := context.WithTimeout(r.ctx, 3*time.Second)
	defer cancel()
	r.last = r.db.Ping(ctx)
	r.asked = time.Now()
	return r.last
}
