package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/connect/healthcheck"
)

// healthCommand is for the health checks of containers, whose image has no
// other program.
type healthCommand struct {
	Addr    string        `arg:"" help:"Address of the service, host:port."`
	Timeout time.Duration `help:"How long to wait for the answer." default:"5s"`
}

func (c *healthCommand) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if err := healthcheck.Get(ctx, c.Addr, "/healthz"); err != nil {
		return errors.New(err.Error()) // not AWS's trouble, whatever it looks like
	}
	fmt.Println("healthy")
	return nil
}
