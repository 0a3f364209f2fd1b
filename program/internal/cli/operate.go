package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/service"
)

// adminFlags are the flags of all commands for operators.
type adminFlags struct {
	commonFlags
	JSON bool `name:"json" help:"Print JSON."`
}

// byFlags say who does something, and why. Both are recorded.
type byFlags struct {
	By   string `placeholder:"NAME" group:"audit" help:"Your name, for the audit (default: user@host)."`
	Note string `placeholder:"TEXT" group:"audit" help:"The reason, for the audit."`
}

// AfterApply is called by the parser. A name or a reason of only spaces counts as none.
func (b *byFlags) AfterApply() error {
	b.By, b.Note = clean.Trim(b.By), clean.Trim(b.Note)
	return nil
}

// who returns the operator's name.
func (b byFlags) who() string {
	if b.By != "" {
		return b.By
	}
	return display.LocalUser()
}

// office is what an operator's command works with: the store, the settings and the output.
type office struct {
	*admin.Admin
	p      *process
	config *config.Config
	json   bool
	db     database.Database
	store  database.AdminStore
	line   string // the result in a few words, for the output of a fleet
}

// openOffice connects to the database. write means that the command changes something.
func openOffice(p *process, ctx context.Context, flags *adminFlags, write bool) (*office, error) {
	c, err := load(p, &flags.commonFlags, nil, config.Input{Database: true})
	if err != nil {
		return nil, err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	return openOfficeOf(p, ctx, c, flags.JSON, write)
}

func openOfficeOf(p *process, ctx context.Context, c *config.Config, json, write bool) (*office, error) {
	c.Limits.Connections = min(c.Limits.Connections, 2)
	db, err := databases.Open(ctx, c, database.Opening{})
	if err != nil {
		return nil, err
	}
	store, err := db.Admin(ctx, write)
	if err != nil {
		return nil, errors.Join(databases.AdminError(c, err), db.Close())
	}
	return &office{Admin: admin.New(store), p: p, config: c, json: json, db: db, store: store}, nil
}

// inOffice connects to the database, runs a command, and closes the connection.
func inOffice(p *process, ctx context.Context, flags *adminFlags, write bool, run func(ctx context.Context, o *office) error) error {
	o, err := openOffice(p, ctx, flags, write)
	if err != nil {
		return err
	}
	return o.work(ctx, run)
}

// work runs a command, and closes the connection.
func (o *office) work(ctx context.Context, run func(ctx context.Context, o *office) error) error {
	err := run(ctx, o)
	if errors.Is(err, timers.ErrDenied) {
		err = &advice.Failure{Code: advice.ExitFinding, Err: err, Next: adminview.GrantTimers}
	} else if err != nil {
		err = databases.AdminError(o.config, o.db.Explain(ctx, err))
	}
	if closing := o.db.Close(); closing != nil && err == nil {
		err = closing
	}
	return err
}

// checkLimit checks a flag that limits the length of a list.
func checkLimit(flag string, n int) error {
	if n < 1 || n > admin.MaxLimit {
		return fmt.Errorf("%s %d: choose 1 to %d", flag, n, admin.MaxLimit)
	}
	return nil
}

// inOrderFor is how long the lines of a fleet wait for an earlier one. After that, each is printed when
// it is there.
const inOrderFor = 2 * time.Second

// fleetCommand is a command that works on one database, or on all of a fleet.
type fleetCommand struct {
	words string // of the command line
	json  bool
	// one runs the command on one database. It prints as usual, and returns the result in a line that is
	// safe for a terminal.
	one func(p *process, ctx context.Context, c *config.Config) (line string, err error)
	// servers returns what the command has found out about the servers. It may be nil.
	servers func() []doctor.Result
}

// fleetResult is the result for one database. It is also the JSON output.
type fleetResult struct {
	Name     string          `json:"name"`
	ExitCode int             `json:"exit_code"` // as with --db NAME
	Error    string          `json:"error,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"` // what --db NAME prints

	line string
}

// inEachOffice is like inOffice, but also takes the settings of a fleet. run must set office.line.
func inEachOffice(p *process, ctx context.Context, flags *adminFlags, words string, write bool, run func(context.Context, *office) error) error {
	c, err := load(p, &flags.commonFlags, nil, config.Input{Database: true, Fleet: true})
	if err != nil {
		return err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	return fleetCommand{words: words, json: flags.JSON, one: func(p *process, ctx context.Context, c *config.Config) (string, error) {
		o, err := openOfficeOf(p, ctx, c, flags.JSON, write)
		if err != nil {
			return "", err
		}
		err = o.work(ctx, run)
		return o.line, err
	}}.run(p, ctx, c)
}

// run fails for a fleet if the command fails for any of its databases.
func (f fleetCommand) run(p *process, ctx context.Context, c *config.Config) error {
	if c.Fleet == nil {
		_, err := f.one(p, ctx, c)
		return err
	}
	names := c.Fleet.Names()
	if len(names) == 0 {
		return advice.Usage(errors.New("the fleet has no databases"), "add a file with a URL to databases_folder")
	}
	results, err := f.collect(p, names, service.Survey(ctx, c, names, func(ctx context.Context, c *config.Config) (r fleetResult, err error) {
		var out bytes.Buffer
		quiet := *p
		quiet.Stdout, quiet.inFleet = &out, true
		if r.line, err = f.one(&quiet, ctx, c); f.json {
			r.Result = out.Bytes()
		}
		return r, err
	}))
	var servers []doctor.Result
	if f.servers != nil {
		servers = f.servers()
	}
	var failed, lines []string
	for _, r := range results {
		if r.ExitCode != advice.ExitWell {
			failed = append(failed, r.Name)
		}
	}
	for _, s := range servers {
		lines = slices.Concat(lines, []string{""}, s.ServerLines(p.columns()))
	}
	if f.json {
		err = printJSON(p.Stdout, struct {
			Databases []fleetResult   `json:"databases"`
			Servers   []doctor.Result `json:"servers,omitempty"`
		}{results, servers})
	} else {
		err = cmp.Or(err, p.printVerdicts(lines...))
	}
	if err != nil || failed == nil {
		return err
	}
	return &advice.Failure{
		Code: advice.ExitFinding, Err: fmt.Errorf("problems in %d of %s: %s", len(failed), phrase.Count(len(names), "database"), phrase.List(failed)),
		Next: c.ForDatabase(failed[0], config.Database{}).Command(f.words + "    # shows the details of one database"),
	}
}

// collect returns the results in the order of the names. Without JSON it prints their lines meanwhile.
func (f fleetCommand) collect(p *process, names []string, answers <-chan service.Answer[fleetResult]) (results []fleetResult, err error) {
	results = make([]fleetResult, len(names))
	width := len(slices.MaxFunc(names, func(a, b string) int { return len(a) - len(b) }))
	printed, inOrder := make([]bool, len(names)), time.After(inOrderFor)
	for missing := len(names); missing > 0; {
		select {
		case a := <-answers:
			results[slices.Index(names, a.Name)] = resultOf(a)
			missing--
		case <-inOrder:
			inOrder = nil
		}
		for i, r := range results {
			if f.json || r.Name == "" && inOrder != nil {
				break
			}
			if r.Name != "" && !printed[i] {
				printed[i], err = true, cmp.Or(err, printLines(p.Stdout, fmt.Sprintf("%-*s  %s", width, r.Name, r.line)))
			}
		}
	}
	return results, err
}

func resultOf(a service.Answer[fleetResult]) fleetResult {
	r := a.Value
	if r.Name = a.Name; a.Err == nil {
		return r
	}
	r.ExitCode = advice.ExitFinding
	if f, ok := errors.AsType[*advice.Failure](a.Err); ok {
		r.ExitCode = f.Code
	}
	if _, said := errors.AsType[*advice.AlreadySaid](a.Err); !said {
		r.Error = display.Error(advice.InText(a.Err))
		r.line = display.VerdictError + " " + display.Safe(r.Error)
	}
	return r
}
