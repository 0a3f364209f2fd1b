//go:build unix

package contract

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/test/internal/programs"
)

// worker is an application that runs handlers. It can be started again after its process has ended.
// It prints events to stdout and the product's log to stderr, and reads commands from stdin. It
// exits at the end of stdin, so it does not outlive a test that crashes.
type worker struct {
	t           *testing.T
	lang        language
	description description
	args, env   []string
	pids        string // a folder with a file for each process, which lists its children
	events, log transcript

	process *exec.Cmd
	stdin   io.Writer
	exited  chan struct{}
}

// startWorker starts a worker. The end of the test kills it, and shows its output after a failure.
func startWorker(db *database, lang language, d description) *worker {
	t := db.t
	t.Helper()
	w := &worker{t: t, lang: lang, description: d.withDefaults(), pids: t.TempDir()}
	w.description.DatabaseURL = cmp.Or(d.DatabaseURL, db.url)
	w.description.Binary = absolute("testdata/record-pid.sh")
	w.description.Gates = cmp.Or(d.Gates, t.TempDir())
	args, env := lang.command(t, d.Release)
	w.args = args
	child := binary()
	if d.Release != thisCheckout {
		child = programs.Released(t, d.Release)
	}
	w.env = programs.Environment(t, append(env, "PIDS="+w.pids, "REAL_BINARY="+child)...)
	w.start()
	t.Cleanup(func() {
		w.kill()
		for _, pid := range w.children() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if t.Failed() {
			t.Logf("the worker's events:\n%s\nits log:\n%s", w.events.excerpt(), w.log.excerpt())
		}
	})
	return w
}

func (w *worker) start() {
	w.t.Helper()
	w.description.HTTP = freeAddress(w.t)
	process := exec.Command(w.args[0], w.args[1:]...)
	process.Dir = w.description.Gates
	process.Env = append(slices.Clip(w.env), "WORKER="+string(must(json.Marshal(w.description))))
	process.Stdout, process.Stderr = &w.events, &w.log
	process.WaitDelay = time.Second // a child that is left behind keeps stderr open
	exited := make(chan struct{})
	w.process, w.stdin, w.exited = process, must(process.StdinPipe()), exited
	check(w.t, process.Start())
	go func() {
		_ = process.Wait() // exitCode tells
		close(exited)
	}()
}

func (w *worker) hasExited() bool {
	select {
	case <-w.exited:
		return true
	default:
		return false
	}
}

// restartIfExited does what a supervisor does.
func (w *worker) restartIfExited() {
	if w.hasExited() {
		w.start()
	}
}

func (w *worker) kill() {
	_ = w.process.Process.Kill() // it may have exited
	<-w.exited
}

func (w *worker) terminate() {
	_ = w.process.Process.Signal(syscall.SIGTERM) // exitCode tells if it had exited
}

// freeze stops the process, but not its child.
func (w *worker) freeze() { check(w.t, w.process.Process.Signal(syscall.SIGSTOP)) }

func (w *worker) thaw() { check(w.t, w.process.Process.Signal(syscall.SIGCONT)) }

// part runs a subtest with this worker, which saves the start of another. Parts run in turn, and
// each has its own handlers.
func (w *worker) part(db *database, name string, test func(*testing.T, *database, *worker)) {
	parent := w.t
	defer func() { w.t, db.t = parent, parent }()
	parent.Run(name, func(t *testing.T) {
		w.t, db.t = t, t
		test(t, db, w)
	})
}

// exitCode waits for the exit. The code is -1 after a signal.
func (w *worker) exitCode() int {
	w.t.Helper()
	eventually(w.t, "the worker exits", func() error { return programs.Unless(w.hasExited(), "it runs") })
	return w.process.ProcessState.ExitCode()
}

// await waits for a condition, but not after the worker has exited.
func (w *worker) await(what string, condition func() error) {
	w.t.Helper()
	eventually(w.t, what, func() error {
		w.t.Helper()
		exited := w.hasExited()
		err := condition()
		if err != nil && exited {
			w.t.Fatalf("%s: the worker has ended (%v): %v", what, w.process.ProcessState, err)
		}
		return err
	})
}

func (w *worker) awaitEvents(count int, part string) {
	w.t.Helper()
	w.await("the event "+part, func() error {
		got := len(w.events.linesWith(part))
		return programs.Unless(got >= count, "got it %d times, want %d", got, count)
	})
}

func (w *worker) expectEvents(count int, part string) {
	w.t.Helper()
	if got := len(w.events.linesWith(part)); got != count {
		w.t.Errorf("got the event %q %d times, want %d", part, got, count)
	}
}

// awaitLog waits for a line that has all the parts.
func (w *worker) awaitLog(parts ...string) {
	w.t.Helper()
	w.await("the log", func() error {
		return programs.Unless(len(w.log.linesWith(parts...)) > 0, "no line has %q", parts)
	})
}

// command makes the application use its pool, and waits until it has. "query" runs a query, "hold"
// takes all connections, and "release" returns them.
func (w *worker) command(name string) {
	w.t.Helper()
	before := len(w.events.linesWith("done " + name))
	_, err := fmt.Fprintln(w.stdin, name)
	check(w.t, err)
	w.awaitEvents(before+1, "done "+name)
}

// open lets the handlers go on that wait for a gate, now and later.
func (w *worker) open(gate string) {
	check(w.t, os.WriteFile(filepath.Join(w.description.Gates, gate), nil, 0o600))
}

// get requests a path from the worker's port. Without a response, the status is 0 and the body has the error.
func (w *worker) get(path string) (status int, body string) {
	client := http.Client{Timeout: *patience}
	response, err := client.Get("http://" + w.description.HTTP + path)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the status suffices
	return response.StatusCode, string(text)
}

func (w *worker) hasReadiness(want int) error {
	status, body := w.get("/readyz")
	return programs.Unless(status == want, "/readyz returns %d: %s", status, body)
}

func (w *worker) awaitReady() {
	w.t.Helper()
	w.await("the worker is ready", func() error { return w.hasReadiness(http.StatusOK) })
}

func (w *worker) awaitNotReady() {
	w.t.Helper()
	w.await("the worker is not ready", func() error { return w.hasReadiness(http.StatusServiceUnavailable) })
}

// children returns the running children, also those of the worker's earlier processes.
func (w *worker) children() (running []int) {
	for _, file := range must(filepath.Glob(filepath.Join(w.pids, "*"))) {
		for text := range strings.FieldsSeq(string(must(os.ReadFile(file)))) {
			if pid := must(strconv.Atoi(text)); w.isRunningChild(pid) {
				running = append(running, pid)
			}
		}
	}
	return running
}

func (w *worker) isRunningChild(pid int) bool {
	if runtime.GOOS != "linux" {
		return syscall.Kill(pid, 0) == nil
	}
	// This rules out a reused id, and a zombie that a container's init has not reaped.
	environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	return err == nil && strings.Contains(string(environ), w.pids)
}

func (w *worker) awaitNoChildren() {
	w.t.Helper()
	eventually(w.t, "the children exit", func() error {
		left := w.children()
		return programs.Unless(len(left) == 0, "%v still run", left)
	})
}

func freeAddress(t *testing.T) string {
	ports, err := reserve.Ports(1)
	check(t, err)
	return fmt.Sprint("127.0.0.1:", ports[0])
}
