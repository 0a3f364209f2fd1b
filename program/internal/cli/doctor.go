package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/program/internal/service"
)

type doctorCommand struct {
	adminFlags
	relayFlags
	MaxTransaction time.Duration `default:"10m" placeholder:"DURATION" help:"Warn about transactions that are open longer than this (default: 10m)."`
	TestUpload     bool          `help:"For each route with large_payloads, upload a small object to S3 and delete it."`
}

func (*doctorCommand) Help() string {
	return `Each result is ok, a warning (it works, but you should look at it) or an error (it does not work, or soon will not). Problems come with the SQL, setting or command that fixes them.

It publishes nothing, and changes nothing without --test-upload. Run it with the relay's flags, environment and configuration file.

For a fleet, it prints one line per database and checks each server's connection budget. --db NAME shows all checks of one database.

Exit codes: 0 no errors, 1 errors, 2 invalid command line or configuration, 3 cannot connect to the database.

Examples:

  postrider doctor --config /etc/postrider.yaml
  postrider doctor --db postgres://relay@db.example/shop --to sqs://orders --route orders
  postrider doctor --json | jq '.lines[] | select(.level != "ok")'`
}

func (d *doctorCommand) Run(p *process, ctx context.Context) error {
	if d.MaxTransaction <= 0 {
		return advice.Usage(fmt.Errorf("--max-transaction %s: must be greater than 0", d.MaxTransaction), "")
	}
	c, err := load(p, &d.commonFlags, &d.relayFlags, config.Input{Database: true, Fleet: true, CheckRoute: publishers.CheckRoute(ctx), KeepRefused: true})
	if err != nil {
		return err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	if c.Fleet != nil || d.DB != nil && syntax.IsRouteName(*d.DB) {
		c.InFleet = true
	}
	command := fleetCommand{words: "doctor", json: d.JSON, one: d.one}
	if c.Fleet != nil {
		budgets := &service.BudgetCheck{Config: c}
		command.servers = budgets.Findings
		command.one = func(p *process, ctx context.Context, one *config.Config) (string, error) {
			line, err := d.one(p, ctx, one)
			if line != "" {
				budgets.Ask(ctx, one)
			}
			return line, err
		}
	}
	return command.run(p, ctx, c)
}

func (d *doctorCommand) one(p *process, ctx context.Context, c *config.Config) (line string, err error) {
	report, unreachable := service.Examine(ctx, *c, doctor.Patient{MaxTransaction: d.MaxTransaction, ChangeRoute: d.ChangeRoute}, d.TestUpload)
	if report == nil {
		return "", unreachable
	}
	if d.JSON {
		err = printJSON(p.Stdout, report)
	} else {
		err = p.printVerdicts(report.Lines(p.columns())...)
	}
	switch {
	case unreachable != nil:
		return "", unreachable
	case err == nil && report.Errors > 0:
		err = &advice.AlreadySaid{Err: errors.New("doctor found errors")}
	}
	return display.Safe(report.Summary()), err
}
