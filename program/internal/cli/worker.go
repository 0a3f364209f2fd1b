package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/worker"
)

// workerCommand is the child process of work() in the Node.js and Python packages.
type workerCommand struct{}

func (workerCommand) Run(p *process, ctx context.Context) error {
	if p.Terminal {
		return advice.Usage(errors.New("this command is started by work() in the Node.js and Python packages"), "for a standalone relay, see: postrider relay --help")
	}
	// The parent decides what a signal to the process group means. Unlike signal.Ignore, this is not
	// inherited by a login command.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	return worker.Run(ctx, worker.Process{Stdin: p.Stdin, Stdout: p.Stdout, Stderr: p.Stderr, Environ: p.Environ, Configured: func(c *config.Config) { limitMemory(c, 1) }})
}
