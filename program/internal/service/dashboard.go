package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/doctor"
)

// rightsAdvice says what to do if the database has denied something to the dashboard.
func rightsAdvice(c *config.Config, err error) string {
	if databases.FaultOf(err) == database.Hidden {
		return "switch row level security off for the tables of the outbox, or let this role bypass it. This command prints the SQL: " + c.Command("status")
	}
	return "the dashboard's database user needs the role postrider_viewer to read everything, or postrider_operator to act as well"
}

// Dashboard serves only the dashboard, whose settings must have a login. When the database is open, it calls
// untilStopped and then ready, and runs until that context ends. ready gets the dashboard's URL.
func Dashboard(ctx context.Context, c *config.Config, logger *slog.Logger, untilStopped func() (context.Context, context.CancelFunc), ready func(url string)) (err error) {
	defer login.LogTo(logger)()
	listener, err := net.Listen("tcp", c.Dashboard.HTTP)
	if err != nil {
		return advice.Usage(fmt.Errorf("cannot listen on %s: %w", c.Dashboard.HTTP, err), "choose another address with --http")
	}
	defer func() { _ = listener.Close() }() // the server may have closed it already
	set := consumers.New(c.Routes)
	defer set.Close()
	if c.Fleet != nil {
		ctx, release := untilStopped()
		defer release()
		handler, stop, err := startFleetDashboard(ctx, c, set, listener, logger)
		if err != nil {
			return err
		}
		defer stop()
		return serveUntil(ctx, listener, handler, logger, ready)
	}
	c.Limits.Connections = min(c.Limits.Connections, 4)
	db, _, err := databases.OpenMigrated(ctx, c, database.Opening{})
	if databases.IsDenied(err) {
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: rightsAdvice(c, err)}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	ctx, release := untilStopped()
	defer release()
	delays, err := watchConsumers(ctx, set, db, logger)
	if err != nil {
		return err
	}
	handler, stop, err := startDashboard(ctx, c, db, delays, listener, false, logger)
	if err != nil {
		return err
	}
	defer stop()
	return serveUntil(ctx, listener, handler, logger, ready)
}

func serveUntil(ctx context.Context, listener net.Listener, handler http.Handler, logger *slog.Logger, ready func(url string)) error {
	s := serve(listener, handler, logger)
	defer s.close(ctx)
	ready("http://" + listener.Addr().String() + "/")
	select {
	case <-ctx.Done():
		return nil
	case <-s.ended:
		return &advice.AlreadySaid{Err: errors.New("the server stopped")}
	}
}

// addDashboard lets a relay serve the dashboard, if the settings allow that. listener may be nil.
func addDashboard(ctx context.Context, mux *http.ServeMux, listener net.Listener, c *config.Config, db database.Database, delays *consumers.Watch, logger *slog.Logger) (stop func(), err error) {
	if listener == nil || !c.Dashboard.InRelay {
		return func() {}, nil
	}
	if !c.Dashboard.Guarded() {
		const problem = "no dashboard, because it needs a login"
		const next = "run postrider dashboard in a terminal, or set dashboard.token_file in the settings. " +
			"A relay also reads POSTRIDER_DASHBOARD_TOKEN, but a worker in Node.js or Python does not"
		logger.Info(problem, "note", next)
		mux.HandleFunc("/dashboard/", func(w http.ResponseWriter, _ *http.Request) {
			respond(w, http.StatusForbidden, problem, next)
		})
		return func() {}, nil
	}
	handler, stop, err := startDashboard(ctx, c, db, delays, listener, true, logger)
	if err != nil {
		return nil, err
	}
	mux.Handle("/dashboard/", http.StripPrefix("/dashboard", handler))
	return stop, nil
}

// startDashboard runs a dashboard until ctx ends or stop is called. stop waits for its end.
func startDashboard(ctx context.Context, c *config.Config, db database.Database, delays *consumers.Watch, listener net.Listener, inRelay bool, logger *slog.Logger) (_ http.Handler, stop func(), err error) {
	url := "http://" + listener.Addr().String() + "/"
	if inRelay {
		url += "dashboard/"
	}
	d, readOnly, err := newDashboard(ctx, c, db, delays, inRelay)
	if err != nil {
		return nil, nil, err
	}
	announceDashboard(logger, c, url, readOnly)
	return d, runDashboard(ctx, d), nil
}

func announceDashboard(logger *slog.Logger, c *config.Config, url string, readOnly bool) {
	attrs := []any{"url", url}
	if readOnly && !c.Dashboard.ReadOnly {
		attrs = append(attrs, "note", "to act, the database user needs the role postrider_operator")
	}
	logger.Info("the dashboard is ready", append(attrs, "read_only", readOnly)...)
}

func runDashboard(ctx context.Context, d *dashboard.Dashboard) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _ = d.Run(ctx) }) // it returns nil
	return func() { cancel(); running.Wait() }
}

func accessOf(s *config.Dashboard) dashboard.Access {
	return dashboard.Access{
		Token: s.Token.Reveal(), ViewerToken: s.ViewerToken.Reveal(),
		UserHeader: s.UserHeader, Proxies: s.Proxies, Operators: s.Operators,
	}
}

// newDashboard returns the dashboard of one database. readOnly is also true if the role may not act.
func newDashboard(ctx context.Context, c *config.Config, db database.Database, delays *consumers.Watch, inRelay bool) (_ *dashboard.Dashboard, readOnly bool, err error) {
	s, connections := c.Dashboard, c.Limits.Connections
	if inRelay {
		connections = max(connections/4, 1)
	}
	store, err := db.Admin(ctx, !s.ReadOnly)
	if err != nil {
		return nil, false, err
	}
	if !s.ReadOnly {
		may, err := store.MayAct(ctx)
		s.ReadOnly = err == nil && !may // after an error, the first action finds out
	}
	d, err := dashboard.New(dashboard.Config{
		Store: store, Name: databases.OutboxName(c), ReadOnly: s.ReadOnly, HidePayloads: s.HidePayloads, MaxAge: s.MaxAge,
		Status: databases.StatusOptions(c), Connections: connections, Access: accessOf(&s), Consumers: delays, Inbox: db,
		Doctor:  checker(c, inRelay),
		Steps:   func(f admin.Finding) []string { return display.Next(c, f) },
		Explain: func(err error) string { return explainInDashboard(c, err) },
	})
	if err != nil {
		return nil, false, advice.Usage(err, "")
	}
	return d, s.ReadOnly, nil
}

// checker returns a function that runs the doctor. Calls take turns, because each opens connections.
// Outside a relay it leaves out the rights of a relay, which the dashboard's role should not get.
func checker(c *config.Config, inRelay bool) func(context.Context) ([]dashboard.Check, error) {
	var mu sync.Mutex
	return func(ctx context.Context) (checks []dashboard.Check, err error) {
		mu.Lock()
		defer mu.Unlock()
		report, err := Examine(ctx, *c, doctor.Patient{MaxTransaction: 10 * time.Minute, HidePayloads: len(c.Dashboard.HidePayloads) > 0}, false)
		if report == nil {
			return nil, err
		}
		for _, f := range report.Results {
			if inRelay || f.HidesRows || !slices.Contains([]string{"role", "rights", "replication"}, f.Name) {
				checks = append(checks, dashboard.Check{Name: f.Name, Level: f.Level, Text: f.Text, Mend: f.Mend})
			}
		}
		return checks, nil
	}
}

func explainInDashboard(c *config.Config, err error) string {
	if databases.IsDenied(err) {
		return display.Error(err) + ". What to do: " + rightsAdvice(c, err)
	}
	err = databases.AdminError(c, err)
	if f, ok := errors.AsType[*advice.Failure](err); ok && f.Next != "" {
		return display.Error(err) + ". What to do: " + f.Next
	}
	return display.Error(err)
}
