package admin

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

const (
	// noFunctionSample is how many messages of one state and shard are searched for waits.NoFunction.
	noFunctionSample = 200
	// noFunctionTimeout limits that search, for all routes together.
	noFunctionTimeout = time.Second
	// givenUpShown is how long the note on messages that were given up outlasts the last one.
	givenUpShown = 24 * time.Hour
)

// findMissingFunctions sets StateCount.NoFunction. A store reports only the last error of a state, so the
// handler's other errors would hide a missing function.
func (a *Admin) findMissingFunctions(ctx context.Context, s *Status) {
	ctx, cancel := context.WithTimeout(ctx, noFunctionTimeout)
	defer cancel()
	for i := range s.Routes {
		r := &s.Routes[i]
		hasHandler := r.runsHandler() || slices.ContainsFunc(r.Traffic, func(t RelayTraffic) bool { return t.Calls != nil })
		for j, c := range r.Parked {
			hasErrors := (c.State == outbox.StateRetrying || c.State == outbox.StateFailed) && c.Count > c.Queued
			if !hasErrors || !hasHandler || c.LastReason == waits.NoFunction {
				continue
			}
			if m := a.firstWithoutFunction(ctx, r, c.State); m != nil {
				r.Parked[j].NoFunction, r.Parked[j].NoFunctionSince = m.Error, stored.EarliestSend(m.CreatedAt, m.NotBefore)
			}
		}
	}
}

// firstWithoutFunction returns nil if the sample has no such message. An error costs only the finding.
func (a *Admin) firstWithoutFunction(ctx context.Context, r *RouteStatus, state outbox.State) *Item {
	for _, shard := range r.Shards {
		w, err := a.store.Scan(ctx, Scan{
			Route: r.Name, Shard: shard.Shard, Filter: Filter{States: []outbox.State{state}}, Look: noFunctionSample, Limit: noFunctionSample,
		})
		if err != nil {
			return nil
		}
		for _, m := range w.Items {
			m.setQueued()
			if !m.Queued && m.Wait.Reason == waits.NoFunction {
				return &m
			}
		}
	}
	return nil
}

// missingFunction returns the error of a message of this state that has no function, or "", and when it was due.
func (c StateCount) missingFunction() (err string, since time.Time) {
	if c.LastReason == waits.NoFunction {
		return c.LastError, c.Oldest
	}
	return c.NoFunction, c.NoFunctionSince
}

// noFunction returns a Finding if messages wait or have failed because the handler has no function for their type.
// That is normal while a deploy adds the function, so waiting messages get the time of a rollout.
func (r routeCheck) noFunction() []Finding {
	const cause = ", because it has no function for their type"
	selection := cmdline.Flag("error", errortext.NoFunction)
	fix := phrase.Say("Deploy a function for the type, or ignore the type if the error names an option for that.")
	f := Finding{Kind: KindNoFunction}
	if f.Error, f.Since = r.parked(outbox.StateFailed).missingFunction(); f.Error != "" {
		f.Title, f.Bad = "messages have failed"+cause, true
		f.describe(phrase.Fact("A deploy alone does not send them."))
		f.advise(fix, r.command("retry", "--state failed "+selection, "afterwards"))
	} else if f.Error, f.Since = r.parked(outbox.StateRetrying).missingFunction(); f.Error != "" {
		f.Title, f.Bad = "messages wait"+cause, Age(f.Since, r.now) > max(r.maxAge, longestRollout)
		f.Error = errortext.WithoutSnooze(f.Error)
		f.describe(phrase.Figure("One has been waiting for "+r.age(f.Since)+"."),
			phrase.Fact("After an hour, such a message begins to use up its attempts, and then fails."), r.blocked())
		if !f.Bad {
			f.advise(phrase.Say("If a rollout is adding the function, wait for it to finish, and do nothing else."))
		}
		f.advise(fix)
	} else {
		return nil
	}
	f.advise(r.command("list", "--state retrying,failed --wide "+selection, "shows the messages of all such types"))
	return []Finding{f}
}

// givenUp is never Bad, because the application has dealt with the messages.
func (r routeCheck) givenUp() []Finding {
	var count uint64
	var last time.Time
	for _, t := range r.Traffic {
		count += t.GivenUp
		if t.GivenUpAt.After(last) {
			last = t.GivenUpAt
		}
	}
	if count == 0 || Age(last, r.now) > givenUpShown {
		return nil
	}
	f := Finding{Kind: KindGivenUp, Title: phrase.Count(int64(count), "message") + phrase.Choose(int64(count), " was", " were") + " given up since its workers started"}
	f.describe(phrase.Figure("The last time was "+r.age(last)+" ago."),
		phrase.Fact("The give-up function has ended them, so they count as sent, and neither a retry nor a replay reaches the handler."))
	f.advise(phrase.Say("Read the workers' log, which has their ids and errors. If many have the same error, fix its cause."))
	return []Finding{f}
}
