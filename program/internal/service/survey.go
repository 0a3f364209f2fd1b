package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

const (
	// A survey asks surveyAtOnce databases of a server at the same time. One that takes longer than
	// surveySlow makes room for the next, until there are surveyAtMost.
	surveyAtOnce = 4
	surveyAtMost = 10
	surveySlow   = 500 * time.Millisecond
	// surveyTimeout is how long one database may take.
	surveyTimeout = time.Minute
)

// Answer is the result of a survey for one database.
type Answer[T any] struct {
	Name  string
	Value T
	Err   error
}

// Survey calls ask for databases of a fleet, with one connection each. The channel gets one answer for
// each name, as soon as it is there.
func Survey[T any](ctx context.Context, c *config.Config, names []string, ask func(context.Context, *config.Config) (T, error)) <-chan Answer[T] {
	answers := make(chan Answer[T], len(names))
	servers := map[string][]string{}
	for _, name := range names {
		server := ServerOf(c.Fleet.Databases[name])
		servers[server] = append(servers[server], name)
	}
	for _, names := range servers {
		go func() {
			fresh, all := make(chan struct{}, surveyAtOnce), make(chan struct{}, surveyAtMost)
			for _, name := range names {
				all <- struct{}{}
				fresh <- struct{}{}
				makeRoom := sync.OnceFunc(func() { <-fresh })
				time.AfterFunc(surveySlow, makeRoom)
				go func() {
					answers <- askOne(ctx, c, name, ask)
					makeRoom()
					<-all
				}()
			}
		}()
	}
	return answers
}

func askOne[T any](ctx context.Context, c *config.Config, name string, ask func(context.Context, *config.Config) (T, error)) Answer[T] {
	one := c.ForDatabase(name, c.Fleet.Databases[name])
	if one.Limits.Connections = 1; one.Database.Kind == "" {
		return Answer[T]{Name: name, Err: advice.Usage(errNoURL, "")}
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	answer := make(chan Answer[T], 1)
	go func() { // it may still hang when it closes a frozen connection
		value, err := ask(ctx, one)
		answer <- Answer[T]{name, value, err}
	}()
	select {
	case a := <-answer:
		return a
	case <-ctx.Done():
		return Answer[T]{Name: name, Err: &advice.Failure{Code: advice.ExitConnect, Err: fmt.Errorf("no answer within %s", surveyTimeout)}}
	}
}

var errNoURL = errors.New("its file in databases_folder has no usable URL")

// Summarize returns the state of a database in one line, with the first of its problems. The text
// is safe for a terminal.
func Summarize(s *admin.Status, findings []admin.Finding) overview.Line {
	var backlog int64
	for i := range s.Routes {
		backlog += s.Routes[i].Backlog
	}
	figures := fmt.Sprintf("%s, %s, backlog %s", phrase.Count(len(s.Routes), "route"), phrase.Count(len(s.Relays), "relay"), phrase.Number(backlog))
	if timers := adminview.WaitingTimers(s); timers != "" {
		figures += ", " + timers
	}
	switch {
	case len(findings) == 0 && len(s.Routes) == 0 && len(s.Relays) == 0:
		return overview.Line{Level: overview.Warn, Text: "no relay has run yet"}
	case len(findings) == 0:
		return overview.Line{Level: overview.Good, Text: "no problems; " + figures}
	}
	level, problems := overview.Warn, adminview.Problems(s, findings, admin.Groups{})
	if slices.ContainsFunc(findings, func(f admin.Finding) bool { return f.Bad }) {
		level = overview.Bad
	}
	text := problems[0].Heading()
	if len(problems) > 1 {
		text += " (and " + phrase.Count(len(problems)-1, "more problem") + ")"
	}
	return overview.Line{Level: level, Text: display.Safe(text) + "; " + figures}
}
