package admin

import (
	"context"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// source is what lists and actions go through: the messages on their routes, or the timers.
type source interface {
	// walk goes through the items that fit, one window at a time. limit returns the maximum number of
	// items in the next window. If each returns false, walk stops and returns errStopped. It returns
	// what the filter names and does not exist.
	walk(ctx context.Context, f Filter, after *Ref, limit func() int, each visit) ([]NotFound, error)
	// preview sets Item.Preview.
	preview(ctx context.Context, items []*Item, around string) error
	// takes returns the states that the action accepts, or says why it accepts none.
	takes(Action) ([]outbox.State, error)
	// begin returns what applies an action to the windows of a walk.
	begin(*actionRun) change
}

// visit gets a window, and the position after which the next one begins.
type visit func(end Ref, w Window) (more bool)

// change is the part of Act that depends on the source.
type change interface {
	// apply does the action on the items of one window. It may leave some to a later call, or to finish.
	apply(ctx context.Context, end Ref, items []Item) error
	// finish completes the result. err is the error of the walk, and finish returns that of the action.
	finish(ctx context.Context, err error) error
}

type (
	messageSource struct{ *Admin }
	timerSource   struct{ *Admin }
)

// sourceOf returns the source that has items in these states.
func (a *Admin) sourceOf(states ...outbox.State) source {
	if slices.Contains(states, Timer) {
		return timerSource{a}
	}
	return messageSource{a}
}

// actionRun is one call of Act.
type actionRun struct {
	request *Request
	result  *Result
	entry   *Entry
	layout  Layout
}

// progress calls Request.Progress.
func (run *actionRun) progress() error {
	if run.request.Progress == nil {
		return nil
	}
	run.result.AuditID = run.entry.ID
	return run.request.Progress(*run.result)
}

// report counts an item unless it was left unchanged, and calls Request.Each.
func (run *actionRun) report(t Touched) {
	if t.Left == "" {
		run.result.Counts.add(run.request, &t, run.layout.Now)
	}
	if run.request.Each != nil {
		run.request.Each(t)
	}
}
