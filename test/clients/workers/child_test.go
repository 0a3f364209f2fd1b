//go:build unix

package workers

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/programs"
)

type object = map[string]any

// line is a line from the child.
type line struct {
	Type, Owner, Error, Handler string
	Call                        int
	Retryable, Terminated       bool
	Message                     any
	Messages                    []object
}

func (l line) field(name string) any { return l.Message.(object)[name] }

// child is `postrider worker`, with the test as its parent.
type child struct {
	t       *testing.T
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	lines   chan line // except pings, probes and log records
	log     programs.Output
	blocked atomic.Bool
	exit    func() int
}

// launch starts a child with these variables, optionally through a wrapper command. Its directory and
// environment have invalid settings, which it must ignore.
func launch(t *testing.T, variables []string, wrapper ...string) *child {
	t.Helper()
	args := append(wrapper, programs.Path(programs.Postrider), "worker")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = t.TempDir(), os.Stderr
	cmd.Env = programs.Environment(t, append(variables, "POSTRIDER_LEASE=never", "POSTRIDER_CONFIG=missing.yaml", "POSTRIDER_TO=stdout:")...)
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "postrider.yaml"), []byte("unknown: key"), 0o600))
	c := &child{t: t, cmd: cmd, stdin: must(cmd.StdinPipe()), lines: make(chan line, 1000)}
	stdout := must(cmd.StdoutPipe())
	check(t, cmd.Start())
	go c.read(json.NewDecoder(stdout))
	c.exit = sync.OnceValue(func() int {
		for c.next().Type != "" {
		}
		_ = cmd.Wait()
		return cmd.ProcessState.ExitCode()
	})
	t.Cleanup(func() { _, _ = c.stdin.Close(), cmd.Process.Kill(); c.exit() })
	return c
}

// spawn launches a child as a package does. The options are fields of start, or of its one handler.
func spawn(t *testing.T, url string, options object, wrapper ...string) *child {
	t.Helper()
	c := launch(t, []string{"POSTRIDER_PACKAGE_VERSION=" + programs.Release(t)}, wrapper...)
	c.expect("hello")
	handler := object{"name": "billing", "topics": []string{"orders"}}
	start := object{"type": "start", "database_url": url, "handlers": []object{handler}}
	for name, value := range options {
		if slices.Contains([]string{"name", "topics", "route", "timeout_ms"}, name) {
			handler[name] = value
		} else {
			start[name] = value
		}
	}
	c.send(start)
	return c
}

func ready(t *testing.T, url string, options object, wrapper ...string) *child {
	t.Helper()
	c := spawn(t, url, options, wrapper...)
	c.expect("ready")
	return c
}

func (c *child) read(stdout *json.Decoder) {
	defer close(c.lines)
	for l := (line{}); stdout.Decode(&l) == nil; l = (line{}) {
		switch {
		case l.Type == "log":
			c.t.Log(l.Message)
			fmt.Fprintln(&c.log, l.Message)
		case l.Type != "ping":
			c.lines <- l
		case !c.blocked.Load():
			c.send(object{"type": "pong"})
		}
	}
}

func (c *child) send(o object) { _ = json.NewEncoder(c.stdin).Encode(o) } // expect reports a dead child

func (c *child) respond(to line, outcome string) {
	c.send(object{"type": "result", "call": to.Call, "outcome": outcome, "error": "card declined", "delay_ms": 3_600_000})
}

// next returns an empty line after the child has exited.
func (c *child) next() (l line) {
	c.t.Helper()
	select {
	case l = <-c.lines:
	case <-time.After(programs.Patience):
		c.t.Fatal("the child neither writes nor exits")
	}
	return l
}

func (c *child) expect(kind string) line {
	c.t.Helper()
	l := c.next()
	if l.Type != kind {
		c.t.Fatalf("got %+v, want %s", l, kind)
	}
	return l
}

func (c *child) stop() {
	c.t.Helper()
	c.send(object{"type": "stop"})
	if code := c.exit(); code != 0 {
		c.t.Errorf("exit code %d after stop", code)
	}
}
