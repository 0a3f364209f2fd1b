// Package dashboard serves web pages and a JSON API for operators. They show what is wrong with an
// outbox, and let operators retry, discard, release, replay, pause and resume.
//
// The postrider command already serves the dashboard, so you need this package only to mount it in your
// own HTTP server. Create a [Dashboard] with [New], restrict it with [Access], and call [Dashboard.Run]
// while you serve it. docs/operate/dashboard.md is the manual.
package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/timers"
)

// A request goes through these files:
//
//	access.go  who asks, and what they may do
//	login.go   logs people in and out
//	api.go     the JSON API, which openapi.yaml describes
//	pages.go   renders a page, once or as a stream of server-sent events
//	view.go    what the templates can ask for
//	list.go    lists and searches messages
//	chart.go   draws the samples of samples.go
//	figure.go  reads in the background, so that a page never waits long
//	action.go  counts messages, waits for a confirmation, and changes them
//	fleet.go   the page that lists the databases of a fleet

// Config describes a Dashboard. Store and Access are required.
type Config struct {
	// Store is the outbox, such as the result of pgstore.NewAdmin.
	Store admin.Store
	// Name is shown at the top of each page, so that people can tell outboxes apart.
	Name string
	// Access says who may view the dashboard and who may perform actions.
	Access Access
	// ReadOnly makes every user a viewer.
	ReadOnly bool
	// HidePayloads names routes, or is "*" for all messages. The dashboard shows neither the payload
	// nor the header values of a message with a topic of these routes, nor its errors. A message stays hidden
	// when its topic is later removed from the route. With any route, the errors on the overview are hidden,
	// and so are the payloads, header values and errors of all timers.
	HidePayloads []string
	// MaxAge is how long a message may wait before that is a problem. The default is
	// 1 minute.
	MaxAge time.Duration
	// Status limits the cost of the status queries. It is a postrider.StatusOptions. Here the default of CountUpTo
	// is 10,000.
	Status admin.StatusOptions
	// Connections is the maximum number of concurrent calls to Store. The default is 2.
	Connections int
	// Doctor checks the setup. Without it there is no page for that. With HidePayloads, its texts
	// must not quote the errors of handlers.
	Doctor func(context.Context) ([]Check, error)
	// Steps is set by the postrider command, and returns the commands that help with a finding. Without it
	// only the finding's SQL is shown. Applications do not need it.
	Steps func(admin.Finding) []string
	// Explain returns the text that users see for an error of Store. The default is its Error.
	Explain func(error) string
	// Consumers is set by the postrider command, from its settings. Without it no page shows consumers.
	// Applications do not need it.
	Consumers overview.Consumers
	// Inbox is set by the postrider command. Without it no page says when a handler's inbox recorded a message.
	// Applications do not need it.
	Inbox overview.Inbox
}

// Check is one result of Config.Doctor.
type Check struct {
	Name string `json:"name"`
	// Level is "ok", "warning" or "error".
	Level string `json:"level"`
	Text  string `json:"text"`
	// Mend lists what fixes the problem: SQL, settings or commands.
	Mend []string `json:"mend,omitempty"`
}

// Dashboard is an http.Handler. All its links are relative, so it works under any path that ends
// with a slash. Remove that path with http.StripPrefix. It is safe for concurrent use.
type Dashboard struct {
	config  Config
	store   hidingStore
	admin   *admin.Admin
	fleet   overview.Fleet // nil: the dashboard shows one database
	handler http.Handler
	work    background
	figures figures
	actions actions
	samples samples
	looks   looks
	ended   sync.Map     // the cookies of logins that were ended, until they expire
	ahead   atomic.Int64 // how far the database's clock is ahead of ours, in nanoseconds
	// lastRead is the time of the last Status that could be read.
	lastRead atomic.Pointer[time.Time]
}

// New checks the Config and reports all its problems. It starts nothing.
func New(c Config) (*Dashboard, error) {
	errs := []error{c.Access.validate()}
	if c.Store == nil {
		errs = append(errs, errors.New("the Store is missing"))
	}
	if c.MaxAge < 0 || c.Connections < 0 {
		errs = append(errs, errors.New("MaxAge and Connections must not be negative"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("dashboard: %w", err)
	}
	c.MaxAge = cmp.Or(c.MaxAge, admin.DefaultMaxAge)
	c.Status.CountUpTo = cmp.Or(c.Status.CountUpTo, 10_000)
	if c.Explain == nil {
		c.Explain = error.Error
	}
	store := hidingStore{limit(admin.WithCurrentNames(c.Store), cmp.Or(c.Connections, 2)), c.HidePayloads}
	d := &Dashboard{config: c, store: store, admin: admin.New(store)}
	d.work.ctx, d.work.cancel = context.WithCancel(context.Background())
	mux := http.NewServeMux()
	if d.fleet, _ = c.Store.(overview.Fleet); d.fleet != nil {
		d.addFleet(mux)
	} else {
		d.addPages(mux)
		d.addAPI(mux)
	}
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "refused a cross-origin request. If you came through a proxy, let it use HTTPS, "+
			"or pass the host on. In nginx: proxy_set_header Host $http_host;", http.StatusForbidden)
	}))
	d.handler = protection.Handler(mux)
	return d, nil
}

const (
	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	maxBody = 1 << 20
)

// ServeHTTP implements http.Handler.
func (d *Dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	r = r.Clone(r.Context())
	r.URL.Path = "/" + strings.TrimPrefix(r.URL.Path, "/") // a prefix may be stripped with its slash
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	d.handler.ServeHTTP(w, r)
}

// Run collects the samples for the charts until ctx ends. Then it ends all actions and streams, and
// waits for the calls that the dashboard makes in the background. Call it once. It returns nil.
func (d *Dashboard) Run(ctx context.Context) error {
	defer d.work.end()
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		ctx, cancel := context.WithTimeout(ctx, sampleEvery)
		// An error leaves a gap in the charts.
		_, _ = guarded(func() (*admin.Status, error) {
			return d.status(contract.WithoutTimers(ctx), admin.StatusOptions{CountUpTo: d.config.Status.CountUpTo, LookBack: 1})
		})
		cancel()
	}
}

// status reads the Status with its trends, and takes a sample and the database's time from it.
func (d *Dashboard) status(ctx context.Context, o admin.StatusOptions) (*admin.Status, error) {
	s, err := d.admin.Status(ctx, o)
	if err != nil {
		return nil, err
	}
	for i := range s.Routes {
		if r := &s.Routes[i]; r.OldestPending.IsZero() && s.Knows(admin.FigureOldestPending) {
			r.Backlog -= r.Pending // only other topics and rollbacks were counted
			r.Pending, r.PendingEstimated = 0, 0
		}
	}
	d.ahead.Store(int64(time.Until(s.At)))
	d.lastRead.Store(new(s.At))
	d.looks.setTrends(&s)
	d.samples.add(&s)
	return &s, nil
}

// now returns the time by the database's clock.
func (d *Dashboard) now() time.Time { return time.Now().Add(time.Duration(d.ahead.Load())) }

// background runs the work that outlasts a request.
type background struct {
	ctx     context.Context
	cancel  context.CancelFunc
	mu      sync.Mutex
	running sync.WaitGroup
}

// start runs fn in a goroutine. After end, fn gets a context that has ended.
func (b *background) start(fn func(context.Context)) context.CancelFunc {
	ctx, cancel := context.WithCancel(b.ctx)
	run := func() { defer cancel(); fn(ctx) }
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx.Err() != nil {
		go run()
	} else {
		b.running.Go(run)
	}
	return cancel
}

func (b *background) end() {
	b.mu.Lock()
	b.cancel()
	b.mu.Unlock()
	b.running.Wait()
}

// refusal is an error in a request, with its HTTP status.
type refusal struct {
	code int
	error
}

func refuse(code int, format string, args ...any) error {
	return refusal{code, fmt.Errorf(format, args...)}
}

// errEnded is the answer to what needs work in the background, after Run has ended.
var errEnded = refuse(http.StatusServiceUnavailable, "the dashboard has stopped")

// badRequest blames the request for an error. It returns nil for nil.
func badRequest(err error) error {
	if err == nil {
		return nil
	}
	return refusal{http.StatusBadRequest, err}
}

// explain returns the HTTP status and the text for an error.
func (d *Dashboard) explain(err error) (code int, text string) {
	if errors.Is(err, context.Canceled) && d.work.ctx.Err() != nil {
		err = errEnded
	}
	r, refused := errors.AsType[refusal](err)
	switch {
	case refused:
		return r.code, err.Error()
	case errors.Is(err, admin.ErrNotFound), errors.Is(err, admin.ErrNoRoute), errors.Is(err, admin.ErrNoEntry):
		return http.StatusNotFound, err.Error()
	case errors.Is(err, admin.ErrWrongState), errors.Is(err, admin.ErrTooWide):
		return http.StatusBadRequest, err.Error()
	case errors.Is(err, timers.ErrDenied):
		return http.StatusForbidden, timers.ErrDenied.Error() + ": " + adminview.GrantTimers
	}
	return http.StatusServiceUnavailable, d.config.Explain(err)
}

// guarded turns a panic into an error. net/http does that for requests, but not for work in the
// background. A fault in the dashboard must not end the relay that serves it.
func guarded[T any](call func() (T, error)) (result T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("internal error in the dashboard, please report it: %v", p)
		}
	}()
	return call()
}
