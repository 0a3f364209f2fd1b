package cli

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/healthcheck"
	"github.com/postrider/postrider/program/internal/advice"
)

type healthCommand struct {
	Config  string        `short:"c" placeholder:"FILE" help:"The relay's configuration file (default: ./postrider.yaml, if it exists)."`
	HTTP    *string       `name:"http" placeholder:"ADDRESS" help:"Address at which the relay serves /readyz (default: 127.0.0.1:8080)."`
	Timeout time.Duration `default:"5s" help:"Request timeout."`
}

func (*healthCommand) Help() string {
	return `Queries /readyz, and prints the reasons if the relay cannot send. Use it as the health check of a container or service. A ready relay can still have a backlog or failed messages: postrider status shows those.

Exit codes: 0 ready, 1 not ready.`
}

func (h *healthCommand) Run(p *process, ctx context.Context) error {
	flags := make(map[string]string)
	put(flags, "http", h.HTTP)
	c, err := config.Load(config.Input{File: h.Config, Environ: p.Environ, Flags: flags})
	if err != nil {
		return err
	}
	if c.HTTP == "" {
		return advice.Usage(errors.New("the relay has no health endpoint, because the setting http is off"), "start the relay with --http ADDRESS, or use postrider status --check")
	}
	ctx, cancel := context.WithTimeout(ctx, h.Timeout)
	defer cancel()
	if err := healthcheck.Get(ctx, c.HTTP, "/readyz"); err != nil {
		next := ""
		if errors.Is(err, syscall.ECONNREFUSED) {
			err = fmt.Errorf("no relay answers at %s: %w", c.HTTP, err)
			next = "start it with postrider relay. If it is running, pass the address from its startup log with --http. From another machine, use postrider status"
		}
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: next}
	}
	return printLines(p.Stdout, "ready")
}
