package python

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/ports"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// section returns a part of the guide, without its heading.
func section(t *testing.T, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(string(must(os.ReadFile("../../../docs/guide/python.md"))), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the guide has no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// step matches a script, a piece of a file, or the command that starts the consumer.
var step = regexp.MustCompile("(?s)```sh\n(.*?)```|```python\n# (\\S+)\n(.*?)```|Start `(.*?)` in a second terminal")

func addPiece(file, piece string) {
	before, _ := os.ReadFile(file) // it may be new
	must(0, os.WriteFile(file, append(before, piece...), 0o600))
}

func emptyEnvironment(t *testing.T) string {
	pyclient.Python(t) // skips the test without Python
	dir := t.TempDir()
	must(0, pypi.Empty(t.Context(), dir))
	return dir
}

// A project outside the checkout installs the wheel, and follows the guide.
func TestTheGuideForPython(t *testing.T) {
	venv := emptyEnvironment(t)
	install := step.FindAllString(section(t, "Install"), -1)
	if wheel := filepath.Base(pyclient.Wheel(t)); !strings.Contains(install[0], "pip install "+wheel) {
		t.Errorf("the guide does not install %s", wheel)
	}
	must(0, pypi.Add(t.Context(), venv, pyclient.Wheel(t)))
	pyclient.ShareLibraries(t, venv)
	for heading, invoices := range map[string]string{"From an order to one invoice": "invoices", "With Django": "orders_invoice"} {
		t.Run(heading, func(t *testing.T) {
			dir, port := t.TempDir(), strconv.Itoa(must(ports.Free(1))[0])
			path := []string{filepath.Join(venv, "bin"), filepath.Dir(programs.Path(programs.Postrider)), os.Getenv("PATH")}
			env := []string{"DATABASE_URL=" + pgtest.Database(t), "PATH=" + strings.Join(path, ":"), "PYTHONUNBUFFERED=1", keepBytecode}
			var consumer *programs.Process
			for _, s := range step.FindAllStringSubmatch(strings.ReplaceAll(install[2]+section(t, heading), "8000", port), -1) {
				switch script, name, piece, start := s[1], s[2], s[3], s[4]; {
				case script != "":
					run(t, dir, env, "sh", "-ec", script)
				case name != "":
					addPiece(filepath.Join(dir, name), piece)
				default:
					consumer = programs.Start(t, programs.Environment(t, env...), "/bin/sh", "-c", `cd "$0" && exec `+start, dir)
					consumer.Said("http://127.0.0.1:" + port)
				}
			}
			consumer.Said("billed 4711")
			consumer.Said("skipped 4711")
			consumer.Kill()
			if got := run(t, dir, env, "sh", "-c", `psql "$DATABASE_URL" -XAtc 'SELECT order_id FROM `+invoices+`'`); got != "4711\n" {
				t.Errorf("the invoices are %q", got)
			}
		})
	}
}

// pip installs the package from a git URL. It brings its types, and needs no other package.
func TestInstallFromGit(t *testing.T) {
	venv, repository := emptyEnvironment(t), t.TempDir()
	must(0, os.CopyFS(filepath.Join(repository, "clients", "python"), os.DirFS(pyclient.Source(t))))
	run(t, repository, []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "sh", "-ec",
		"git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm package")
	from := regexp.MustCompile(`'git\+https://\S+(#\S+)'`).FindStringSubmatch(section(t, "Install"))
	python := filepath.Join(venv, "bin", "python")
	pinned := "PIP_CONSTRAINT=" + must(filepath.Abs("../../internal/pyclient/requirements.txt")) // for the build
	run(t, venv, []string{keepBytecode, pinned}, must(pypi.Pip(t.Context())), "--python", python, "--disable-pip-version-check", "install", "git+file://"+repository+from[1])
	const look = `import importlib.metadata as m, postrider.aio, postrider._message as message
print([d.name for d in m.distributions()], "postrider/py.typed" in map(str, m.files("postrider")), message.trace_headers())`
	if got := run(t, venv, nil, python, "-c", look); got != "['postrider'] True {}\n" {
		t.Errorf("the environment has %s", got)
	}
}
