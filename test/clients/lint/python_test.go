package lint

import (
	"testing"

	"github.com/postrider/postrider/test/internal/pyclient"
)

const pyproject = "clients/python/pyproject.toml"

// Ruff checks the Python files of the project, except two scripts for the emulator of AWS.
func TestRuff(t *testing.T) {
	t.Parallel()
	run(t, root, pyclient.Python(t), "-m", "ruff", "check", "--no-cache", "--config", pyproject, "--extend-exclude", "echo.py,server.py",
		"clients/python", "examples", "test", "scripts", "bench")
}

// `make fmt` corrects what this test finds.
func TestPythonFormat(t *testing.T) {
	t.Parallel()
	args := []string{"-m", "ruff", "format", "--no-cache", "--config", pyproject, "clients/python/src", "clients/python/backend", "test/clients/python/testdata"}
	if !*write {
		args = append(args, "--diff")
	}
	run(t, root, pyclient.Python(t), args...)
}

// mypy accepts the package. In typed.py it refuses pools, engines, and a mix of sync and async.
// In typed_topics.py it refuses wrong payloads, handlers and options.
func TestMypy(t *testing.T) {
	t.Parallel()
	run(t, root, pyclient.Python(t), "-m", "mypy", "--config-file", pyproject, "--cache-dir", "/dev/null",
		"clients/python/src", "clients/python/backend", "scripts/packages.py",
		"test/clients/python/testdata/typed.py", "test/clients/python/testdata/typed_topics.py")
}
