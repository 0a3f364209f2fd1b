package worker

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/service"
)

// orphanCheckEvery is how often the child compares its parent's process id.
const orphanCheckEvery = 250 * time.Millisecond

var errParentGone = errors.New("the parent process ended without stopping its worker")

// parent is the connection to the process that runs the handlers.
type parent struct {
	*sender
	started  chan start
	heard    chan struct{}   // has a value if a line has arrived since the last receive
	stopping context.Context // ends when the parent asks to stop
	alive    context.Context // ends, with a cause, when the parent has died or violated the protocol
	blocked  atomic.Bool     // it lives, but has not responded for a lease
	calls    calls
}

func connect(ctx context.Context, in io.Reader, out io.Writer) *parent {
	stopping, stop := context.WithCancel(ctx)
	alive, lost := context.WithCancelCause(ctx)
	p := &parent{
		sender: newSender(out), started: make(chan start, 1), heard: make(chan struct{}, 1),
		stopping: stopping, alive: alive,
	}
	go func() { lost(p.read(bufio.NewReader(in), stop)) }()
	watchParent(alive, runtime.GOOS, os.Getppid, lost)
	return p
}

// watchParent calls lost when the process has become an orphan. A process that the parent has forked
// can keep the pipe open after the parent's death.
//
// Windows has no fork, so the pipe closes. There the id also stays the same, and os.Getppid lists all
// processes and returns -1 if that fails (syscall.Getppid in syscall_windows.go).
func watchParent(ctx context.Context, goos string, parentID func() int, lost func(error)) {
	if goos == "windows" {
		return
	}
	first := parentID()
	go func() {
		for backoff.Pause(ctx, orphanCheckEvery) {
			if parentID() != first {
				lost(errParentGone)
			}
		}
	}()
}

// read dispatches the parent's lines, and returns why they ended.
func (p *parent) read(in *bufio.Reader, stop func()) error {
	var first start
	if err := readLine(in, &first); err != nil {
		return err
	}
	p.started <- first
	for {
		var line input
		if err := readLine(in, &line); err != nil {
			return err
		}
		switch line.Type {
		case "stop":
			stop()
		case "result":
			p.calls.end(line)
		case "ask":
			p.send(output{Type: "answer", Call: line.Call, Allowed: p.calls.mayStart(line.Call)})
		case "begin":
			p.calls.begin(line.Call)
		case "pong":
			p.calls.setWaiting(line.Waiting)
		}
		select {
		case p.heard <- struct{}{}:
		default:
		}
	}
}

func readLine(in *bufio.Reader, into any) error {
	line, err := in.ReadBytes('\n')
	if err != nil {
		return errParentGone
	}
	if err := json.Unmarshal(line, into); err != nil {
		return advice.Usage(fmt.Errorf("invalid line from the parent process: %w", err), "see clients/PROTOCOL.md")
	}
	return nil
}

// leftCleanly reports whether the parent has asked to stop and has finished all calls.
func (p *parent) leftCleanly() bool {
	return p.stopping.Err() != nil && p.calls.isEmpty()
}

// flushTimeout is how long an exit waits for a parent that does not read.
const flushTimeout = 5 * time.Second

// sender writes lines to the parent, and combines those that are waiting into one write. It never
// blocks the relay. Its buffer stays small because a parent that does not respond loses its shards.
type sender struct {
	mu      sync.Mutex
	changed *sync.Cond
	buffer  []byte
	closed  bool
	flushed chan struct{}
}

func newSender(w io.Writer) *sender {
	s := &sender{flushed: make(chan struct{})}
	s.changed = sync.NewCond(&s.mu)
	go func() {
		defer close(s.flushed)
		for lines := s.take(); len(lines) > 0; lines = s.take() {
			_, _ = w.Write(lines) // a dead parent is detected on the reading side
		}
	}()
	return s
}

// take waits for lines. It returns none after the last ones.
func (s *sender) take() (lines []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.buffer) == 0 && !s.closed {
		s.changed.Wait()
	}
	lines, s.buffer = s.buffer, nil
	return lines
}

// Write queues whole lines.
func (s *sender) Write(lines []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffer = append(s.buffer, lines...)
	s.changed.Signal()
	return len(lines), nil
}

func (s *sender) send(o output) {
	_ = json.NewEncoder(s).Encode(o) // neither the encoding nor Write can fail
}

func (s *sender) close() {
	s.mu.Lock()
	s.closed = true
	s.changed.Signal()
	s.mu.Unlock()
	select {
	case <-s.flushed:
	case <-time.After(flushTimeout):
	}
}

// newLogger returns a logger that writes the protocol's log lines, without credentials.
func newLogger(w io.Writer, levelName string) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(levelName)) // config has validated it
	handler := slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: renameBuiltIn})
	return service.Redacting(slog.New(handler).With("type", "log").WithGroup("fields").With("pid", os.Getpid()))
}

func renameBuiltIn(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 {
		return a
	}
	switch a.Key {
	case slog.TimeKey:
		return slog.Attr{}
	case slog.MessageKey:
		a.Key = "message"
	case slog.LevelKey:
		a.Value = slog.StringValue(strings.ToLower(a.Value.String()))
	}
	return a
}
