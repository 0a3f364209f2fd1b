package service

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
)

const (
	lineFresh  = 10 * time.Second // after that, a request reads the database again
	lineStale  = 30 * time.Second // after that, the line is not shown
	lineWaits  = time.Second      // how long a page waits for its lines
	lineSilent = 10 * time.Second // after that, the line says that the database does not answer
)

// fleetDashboard is the overview.Fleet. It has connections only while somebody looks.
type fleetDashboard struct {
	admin.Store // nil: a dashboard does not call it

	ctx       context.Context
	config    *config.Config
	members   map[string]*shownDatabase
	consumers *consumers.Set
	logger    *slog.Logger

	mu sync.Mutex
}

type shownDatabase struct {
	// fleetDashboard.mu guards these three.
	line            overview.Line
	asked, answered time.Time

	opening   sync.Mutex
	db        database.Database
	dashboard *dashboard.Dashboard // nil until somebody asks for it
}

func startFleetDashboard(ctx context.Context, c *config.Config, set *consumers.Set, listener net.Listener, logger *slog.Logger) (_ http.Handler, stop func(), err error) {
	f := &fleetDashboard{ctx: ctx, config: c, members: map[string]*shownDatabase{}, consumers: set, logger: logger}
	for name := range c.Fleet.Databases {
		f.members[name] = &shownDatabase{}
	}
	front, err := dashboard.New(dashboard.Config{
		Store: f, Name: "fleet " + listener.Addr().String(), ReadOnly: c.Dashboard.ReadOnly, Access: accessOf(&c.Dashboard),
		Explain: func(err error) string { return explainInDashboard(c, err) },
	})
	if err != nil {
		return nil, nil, advice.Usage(err, "")
	}
	announceDashboard(logger, c, "http://"+listener.Addr().String()+"/", c.Dashboard.ReadOnly)
	return front, f.close, nil
}

func (f *fleetDashboard) Lines(ctx context.Context) []overview.Line {
	f.refresh()
	ctx, cancel := context.WithTimeout(ctx, lineWaits)
	defer cancel()
	for {
		if lines, complete := f.lines(); complete || !backoff.Pause(ctx, lineWaits/20) {
			return lines
		}
	}
}

// refresh asks the databases whose line is old, in the background.
func (f *fleetDashboard) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()
	var names []string
	for _, name := range f.config.Fleet.Names() {
		if m := f.members[name]; !m.asked.After(m.answered) && time.Since(m.answered) > lineFresh {
			m.asked, names = time.Now(), append(names, name)
		}
	}
	answers := Survey(f.ctx, f.config, names, readLine)
	go func() {
		for range names {
			a := <-answers
			if a.Err != nil {
				a.Value = overview.Line{Level: overview.Bad, Text: explainInDashboard(f.config, a.Err)}
			}
			f.mu.Lock()
			f.members[a.Name].line, f.members[a.Name].answered = a.Value, time.Now()
			f.mu.Unlock()
		}
	}()
}

func (f *fleetDashboard) lines() (lines []overview.Line, complete bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	complete = true
	for _, name := range f.config.Fleet.Names() {
		m := f.members[name]
		line, waiting := m.line, m.asked.After(m.answered)
		switch {
		case waiting && time.Since(m.asked) > lineSilent:
			line = overview.Line{Level: overview.Bad, Text: "it has not answered for " + admin.Short(time.Since(m.asked))}
		case waiting && time.Since(m.answered) > lineStale:
			line = overview.Line{}
		}
		line.Name, complete = name, complete && !(waiting && time.Since(m.asked) < lineWaits)
		lines = append(lines, line)
	}
	return lines, complete
}

func readLine(ctx context.Context, c *config.Config) (line overview.Line, err error) {
	db, _, err := databases.OpenMigrated(ctx, c, database.Opening{})
	if err != nil {
		return line, err
	}
	defer db.Close()
	store, err := db.Admin(ctx, false)
	if err != nil {
		return line, err
	}
	options := databases.StatusOptions(c)
	options.CountUpTo = 10_000
	s, err := admin.New(store).Status(ctx, options)
	if err != nil {
		return line, databases.AdminError(c, err)
	}
	return Summarize(&s, s.Findings(c.Dashboard.MaxAge)), nil
}

// Dashboard does not run the dashboard. That would collect figures for its charts all the time, and
// keep a connection to each database.
func (f *fleetDashboard) Dashboard(ctx context.Context, name string) (http.Handler, error) {
	m := f.members[name]
	if m == nil {
		return nil, nil
	}
	m.opening.Lock()
	defer m.opening.Unlock()
	if m.dashboard != nil {
		return m.dashboard, nil
	}
	c := f.config.ForDatabase(name, f.config.Fleet.Databases[name])
	if c.Limits.Connections = 2; c.Database.Kind == "" {
		return nil, errNoURL
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	defer context.AfterFunc(f.ctx, cancel)()
	db, _, err := databases.OpenMigrated(ctx, c, database.Opening{Brief: true})
	if err != nil {
		return nil, err
	}
	delays, err := watchConsumers(ctx, f.consumers, db, f.logger.With("database", name))
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if m.dashboard, _, err = newDashboard(ctx, c, db, delays, false); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	m.db = db
	return m.dashboard, nil
}

func (f *fleetDashboard) close() {
	for _, m := range f.members {
		m.opening.Lock()
		if m.dashboard != nil {
			runDashboard(f.ctx, m.dashboard)() // the end of Run ends its actions
			_ = m.db.Close()                   // a pool of PostgreSQL has no such error
		}
		m.opening.Unlock()
	}
}
