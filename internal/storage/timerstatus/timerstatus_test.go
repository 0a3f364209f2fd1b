package timerstatus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/timers"
)

// table has timers whose Summary is a function.
type table struct {
	timers.Table[admin.Entry]
	summary func(context.Context) (timers.Summary, error)
}

func (t table) Summary(ctx context.Context) (timers.Summary, error) { return t.summary(ctx) }

func failing(err error) table {
	return table{summary: func(context.Context) (timers.Summary, error) { return timers.Summary{}, err }}
}

func TestDeniedTimersAreNoProblem(t *testing.T) {
	var s admin.Status
	Add(t.Context(), failing(fmt.Errorf("count: %w", timers.ErrDenied)), admin.StatusOptions{}, &s)
	if !s.Timers.Denied || s.Unknown != nil || len(s.Findings(0)) > 0 {
		t.Errorf("got %+v, with %v", s, s.Findings(0))
	}
}

func TestAnErrorIsOneFinding(t *testing.T) {
	var s admin.Status
	Add(t.Context(), failing(errors.New("the table is damaged")), admin.StatusOptions{}, &s)
	found := s.Findings(0)
	if s.Knows(admin.FigureTimers) || len(found) != 1 || found[0].Error != "the table is damaged" {
		t.Errorf("got %+v, with %v", s, found)
	}
}

func TestASlowSummaryEndsBeforeTheCallersDeadline(t *testing.T) {
	hanging := table{summary: func(ctx context.Context) (timers.Summary, error) {
		<-ctx.Done()
		return timers.Summary{}, ctx.Err()
	}}
	for _, timeout := range []time.Duration{2 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			var s admin.Status
			began := time.Now()
			Add(ctx, hanging, admin.StatusOptions{}, &s)
			if ctx.Err() != nil || time.Since(began) > longestRead {
				t.Errorf("it took %v of %v", time.Since(began), timeout)
			}
			if !slices.Equal(s.Unknown, []admin.Figure{admin.FigureTimers}) || s.Timers.Error != "" {
				t.Errorf("got %+v", s)
			}
		})
	}
}

func TestCallersWithoutUseForTimersCauseNoQuery(t *testing.T) {
	var s admin.Status
	asked := failing(errors.New("asked"))
	Add(t.Context(), asked, admin.StatusOptions{RoutesOnly: true}, &s)
	Add(contract.WithoutTimers(t.Context()), asked, admin.StatusOptions{}, &s)
	if s.Unknown != nil {
		t.Errorf("got %+v", s)
	}
}
