// Package cli is the command line of postrider: its flags, its commands, and what they print.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
)

// Main runs the command in os.Args, and returns its exit code.
func Main() int {
	signals := catchSignals() // first, so that a stop right after the start also ends with exit code 0
	publishers.Quiet()
	return run(&process{Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, Terminal: isTerminal(os.Stdin), Exit: os.Exit, Signals: signals}, os.Args[1:])
}

// process is the part of the operating system that a command may use.
type process struct {
	Environ        []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Terminal means that a person may answer on Stdin.
	Terminal bool
	// Exit ends the process at once. A second signal calls it.
	Exit func(code int)
	// Signals receives each SIGTERM and SIGINT since the start. It may be nil.
	Signals chan os.Signal

	overdue *time.Timer // calls Exit if the command takes too long; may be nil
	inFleet bool        // the command runs for each database of a fleet
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// columns returns the width of the terminal on standard output. It is 0 for a file or a pipe, where
// whole lines are easier to search.
func (p *process) columns() (width int) {
	if f, ok := p.Stdout.(*os.File); ok {
		width, _, _ = term.GetSize(int(f.Fd())) // 0 after an error
	}
	return width
}

// run parses the arguments, runs the command, and returns the exit code.
func run(p *process, args []string) int {
	var grammar cli
	exited := -1
	args = plainArgs(args)
	parser, err := kong.New(&grammar, append(options(p, func(code int) { exited = code; panic(stopParsing{}) }), onlyCommand(args[0]))...)
	if err != nil {
		return report(p, fmt.Errorf("command line: %w", err))
	}
	ctx, err := parse(parser, args)
	if exited >= 0 {
		return exited
	}
	if err != nil {
		command, _ := commandOf(parser, args)
		return report(p, advice.Usage(errors.New(config.Redact(err.Error())), "postrider "+command+"--help lists the commands and flags"))
	}
	if command := ctx.Command(); command != "relay" && command != "tail" && command != "worker" { // the other commands end at once, or handle signals themselves
		p.restoreSignals()
	}
	ctx.BindTo(context.Background(), (*context.Context)(nil))
	code := report(p, ctx.Run(p))
	if p.overdue != nil {
		p.overdue.Stop()
	}
	return code
}

type stopParsing struct{}

// parse parses the arguments. It returns early when the parser wants to exit, for example
// after --help.
func parse(parser *kong.Kong, args []string) (ctx *kong.Context, err error) {
	defer func() {
		if r := recover(); r != nil {
			if _, ok := r.(stopParsing); !ok {
				panic(r)
			}
		}
	}()
	if ctx, err = parser.Parse(args); err != nil {
		return nil, err
	}
	return ctx, checkFilters(ctx)
}

// commandOf returns the command in args, as far as it is known: its words, each with a space after
// it, and its part of the grammar.
func commandOf(parser *kong.Kong, args []string) (command string, node *kong.Node) {
	node = parser.Model.Node
	for _, arg := range args {
		i := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Type == kong.CommandNode && n.Name == arg })
		if i < 0 {
			break
		}
		node = node.Children[i]
		command += arg + " "
	}
	return command, node
}

// report prints the error for the operator and returns the exit code.
func report(p *process, err error) int {
	if err == nil {
		return advice.ExitWell
	}
	code, next := advice.ExitFinding, ""
	if f, ok := errors.AsType[*advice.Failure](err); ok {
		code, next = f.Code, f.Next
	} else if _, ok := errors.AsType[*config.Error](err); ok {
		code = advice.ExitUsage
	} else if errors.Is(err, pgtx.ErrEnded) {
		next = "the changes before that transaction are saved. Run the command again to finish"
	}
	if next == "" {
		err = pgtx.ExplainFull(err)
	}
	if said, ok := errors.AsType[*advice.AlreadySaid](err); ok && said != nil {
		return code
	}
	reword := cmdline.CallerFrom(p.Environ).Reword
	fmt.Fprintf(p.Stderr, "postrider: %s\n", reword(display.OneText(err)))
	if next != "" {
		fmt.Fprintf(p.Stderr, "  %s\n", reword(next))
	}
	return code
}

// sameSignal is how long a repeated signal counts as the same one. Programs such as
// timeout(1) signal the process and then its whole group. So the process gets the signal
// twice.
const sameSignal = 500 * time.Millisecond

// catchSignals collects SIGTERM and SIGINT from now on. They no longer end the process.
func catchSignals() chan os.Signal {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	return signals
}

// restoreSignals lets signals end the process again. If one has already come, it ends the
// process now.
func (p *process) restoreSignals() {
	signal.Stop(p.Signals)
	select {
	case s := <-p.Signals:
		number, _ := s.(syscall.Signal)
		p.Exit(128 + int(number)) // the code that a shell reports
	default:
	}
}

// exitOnSignal ends the process with exit code 0 when a signal comes, until done is called.
// Use it while there is nothing to finish.
func (p *process) exitOnSignal() (done func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-p.Signals:
			p.Exit(advice.ExitWell)
		case <-stop:
		}
	}()
	return func() { close(stop); <-ended }
}

// untilSignal returns a context that ends with the first signal. The second signal ends the
// process at once. Call release when the work is done.
func untilSignal(parent context.Context, signals chan os.Signal, logger *slog.Logger, exit func(int)) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancel(parent)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		var first os.Signal
		var at time.Time
		for {
			select {
			case <-done:
				return
			case s := <-signals:
				if s == first && time.Since(at) < sameSignal {
					continue
				}
				if first != nil {
					logger.Warn("second signal: stopping at once; no message is lost, but those in flight may be sent again", "signal", s.String())
					exit(advice.ExitUnsettled)
				}
				logger.Info("stopping: recording what was sent, a second signal stops at once", "signal", s.String())
				first, at = s, time.Now()
				cancel()
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel()
	}
}
