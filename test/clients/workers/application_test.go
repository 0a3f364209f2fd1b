//go:build unix

package workers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// application is a worker of testdata in one language. Its name is also that of its route.
type application struct {
	t       *testing.T
	name    string
	command []string
	env     []string
	pids    string // a directory with a file for each parent, which lists its children
}

// applications creates the table effects, and returns an application for each language.
func applications(t *testing.T, d *database, route string) (all []*application) {
	must(d.Exec("CREATE TABLE effects (position SERIAL, worker varchar(20), k varchar(20), n int)"))
	script := filepath.Join(npm.Project(t, "../../../clients/node/test"), "worker.mjs")
	check(t, os.WriteFile(script, must(os.ReadFile("testdata/worker.mjs")), 0o600))
	python := []string{pyclient.Python(t), must(filepath.Abs("testdata/worker.py"))}
	commands := map[string][]string{"node": {must(exec.LookPath("node")), script}, "python": python, "asyncio": python}
	for _, name := range []string{"node", "python", "asyncio"} {
		pids := t.TempDir()
		env := programs.Environment(t, "DATABASE_URL="+d.url, "ROUTE="+route, "PYTHONDONTWRITEBYTECODE=",
			"BINARY="+must(filepath.Abs("testdata/record-pid.sh")), "PIDS="+pids, "REAL_BINARY="+programs.Path(programs.Postrider))
		all = append(all, &application{t, name, append(commands[name], name), env, pids})
	}
	return all
}

func (a *application) start() *programs.Process {
	return programs.Start(a.t, a.env, a.command[0], a.command[1:]...)
}

// children returns the running children of the parents whose process ids match a pattern.
func (a *application) children(parents string) (running []int) {
	for _, file := range must(filepath.Glob(filepath.Join(a.pids, parents))) {
		for _, text := range strings.Fields(string(must(os.ReadFile(file)))) {
			pid := must(strconv.Atoi(text))
			// On Linux, rule out a reused id, and a zombie that a container's init has not reaped.
			environ, err := os.ReadFile("/proc/" + text + "/environ")
			if runtime.GOOS != "linux" && syscall.Kill(pid, 0) == nil || err == nil && strings.Contains(string(environ), a.pids) {
				running = append(running, pid)
			}
		}
	}
	return running
}

func (a *application) killChild(parent *programs.Process) {
	programs.Eventually(a.t, "kill the child of "+a.name, nil, func() error {
		pids := a.children(strconv.Itoa(parent.ID()))
		if len(pids) != 1 {
			return fmt.Errorf("its children are %v", pids)
		}
		return syscall.Kill(pids[0], syscall.SIGKILL)
	})
}

func (a *application) awaitNoChildren() {
	programs.Eventually(a.t, "the children of "+a.name+" exit", nil, func() error {
		left := a.children("*")
		return programs.Unless(len(left) == 0, "%v still run", left)
	})
}
