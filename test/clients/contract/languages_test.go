//go:build unix

package contract

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// language names a worker of testdata.
type language string

const (
	golang  language = "go"
	node    language = "node"
	threads language = "threads"
	asyncio language = "asyncio"
	django  language = "django"
)

var everyLanguage = []language{golang, node, threads, asyncio, django}

// runtime is what runs the language's worker.
func (l language) runtime() string {
	if l == golang || l == node {
		return string(l)
	}
	return "python"
}

// thisCheckout stands where the commit of a release could.
const thisCheckout = ""

// buildDir holds what all scenarios share.
var buildDir string

func binary() string { return programs.Path(programs.Postrider) }

func absolute(path string) string { return must(filepath.Abs(path)) }

// command returns the command line of the language's worker, and its additional environment. With the commit of a
// release, the worker has the package of that release.
func (l language) command(t *testing.T, release string) (args, env []string) {
	t.Helper()
	clients := absolute("../../../clients")
	if release != thisCheckout {
		clients = filepath.Join(programs.ReleasedSource(t, release), "clients")
	}
	switch l {
	case golang:
		path, err := buildGoWorker()
		check(t, err)
		return []string{path}, nil
	case node:
		project := npm.ProjectWith(t, "../../../clients/node/test", filepath.Join(clients, "node"))
		return []string{must(exec.LookPath("node")), copyInto(t, project, "worker.mjs")}, nil
	default:
		env = []string{"PYTHONDONTWRITEBYTECODE="} // compiling the libraries at each start takes seconds
		if release != thisCheckout {
			env = append(env, "PYTHONPATH="+filepath.Join(clients, "python", "src"))
		}
		project := t.TempDir()
		copyInto(t, project, "common.py")
		return []string{pyclient.Python(t), copyInto(t, project, "worker_"+string(l)+".py")}, env
	}
}

// copyInto copies a file of testdata, and returns the path of the copy.
func copyInto(t *testing.T, dir, name string) string {
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, must(os.ReadFile(filepath.Join("testdata", name))), 0o600))
	return path
}

var buildGoWorker = sync.OnceValues(func() (string, error) {
	path := filepath.Join(buildDir, "goworker")
	files := must(filepath.Glob(absolute("testdata/goworker/*.go")))
	build := exec.Command("go", append([]string{"build", "-ldflags=-s", "-o", path}, files...)...)
	build.Dir = absolute("../..") // its workspace resolves the imports
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the Go worker: %w\n%s", err, output)
	}
	return path, nil
})
