// Command with starts a PostgreSQL server for tests and runs another command:
//
//	go run ./internal/testkit/pgtest/with -- go test ./...
//
// The command finds the server's URL in POSTRIDER_TEST_POSTGRES. with exits with the command's
// exit code. If the variable is set already, with starts no server. In the first tier of tests it
// also runs the command if PostgreSQL is not installed.
// POSTRIDER_TEST_PG_VERSION=18 selects PostgreSQL 18.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func main() {
	args := os.Args[1:]
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		fmt.Fprintln(os.Stderr, "usage: with -- COMMAND [ARGUMENT ...]")
		os.Exit(2)
	}
	code, err := run(args)
	if err != nil {
		fmt.Fprintln(os.Stderr, "with:", err)
	}
	os.Exit(code)
}

func run(args []string) (code int, err error) {
	// The terminal also sends Ctrl-C to the command. The command decides when to end.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	if os.Getenv(pgserver.EnvURL) == "" {
		switch s, startErr := pgserver.StartForTests(ctx); {
		case errors.Is(startErr, pgserver.ErrNotInstalled) && testsize.Quick(): // each test that needs it says so
		case startErr != nil:
			return 1, startErr
		default:
			defer func() { err = errors.Join(err, s.Close()) }()
			if err := os.Setenv(pgserver.EnvURL, s.URL("postgres")); err != nil {
				return 1, err
			}
		}
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Second
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		if code := exit.ExitCode(); code > 0 {
			return code, nil
		}
	}
	if err != nil {
		return 1, err
	}
	return 0, nil
}
