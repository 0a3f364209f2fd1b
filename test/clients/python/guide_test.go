package python

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// section returns a part of the pages for Python, without its heading.
func section(t *testing.T, heading string) string {
	t.Helper()
	var pages string
	for _, page := range []string{"python.md", "python-recipes.md", "python-testing.md", "python-errors.md"} {
		pages += string(must(os.ReadFile("../../../docs/guide/" + page)))
	}
	_, text, found := strings.Cut(pages, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the guide has no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// step matches a script, a piece of a file, or a command that keeps running.
var step = regexp.MustCompile("(?s)```sh\n(.*?)```|```python\n# (\\S+)\n(.*?)```|Start `(.*?)`")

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

// project is a directory outside the checkout, with the installed wheel and a database.
type project struct {
	dir string
	env []string
}

func newProject(t *testing.T, db string) project {
	return project{t.TempDir(), []string{"DATABASE_URL=" + db, "POSTRIDER_DB=" + db, searchPath(pyclient.Python(t)), "PYTHONUNBUFFERED=1", keepBytecode}}
}

func (p project) sh(t *testing.T, script string) string {
	t.Helper()
	return run(t, p.dir, p.env, "sh", "-ec", script)
}

func (p project) start(t *testing.T, command string, env ...string) *programs.Process {
	return programs.Start(t, append(programs.Environment(t, p.env...), env...), "/bin/sh", "-c", `cd "$0" && exec `+command, p.dir)
}

// follow takes the steps of a text, and returns the commands that it says to start.
func (p project) follow(t *testing.T, text string) (commands []string) {
	for _, s := range step.FindAllStringSubmatch(text, -1) {
		switch script, name, piece, command := s[1], s[2], s[3], s[4]; {
		case script != "":
			if out := p.sh(t, script); strings.Contains(script, "manage.py test") && !strings.Contains(out, "Ran 1 test") {
				t.Error(out)
			}
		case name != "":
			addPiece(filepath.Join(p.dir, name), piece)
		default:
			commands = append(commands, command)
		}
	}
	return commands
}

// bill follows a text, and runs its worker until the query finds the invoice.
func (p project) bill(t *testing.T, text string, invoices func() string) {
	worker := p.start(t, p.follow(t, text)[0])
	worker.Said("billed 4711")
	programs.Eventually(t, "the invoice is committed", nil, func() error {
		got := invoices()
		return programs.Unless(got == "4711", "the invoices are %q", got)
	})
	if code := worker.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

func (p project) invoices(t *testing.T, table string) string {
	return strings.TrimSpace(p.sh(t, `psql "$DATABASE_URL" -XAtc 'SELECT order_id FROM `+table+` ORDER BY 1'`))
}

func TestTheGuideForPython(t *testing.T) {
	if wheel := strings.Replace(filepath.Base(pyclient.Wheel(t)), "py3-none-any", "*", 1); !strings.Contains(section(t, "Install"), "/"+wheel) {
		t.Errorf("the guide does not install %s", wheel)
	}
	for _, heading := range []string{"With asyncio", "Raw messages"} {
		t.Run(heading, func(t *testing.T) {
			p := newProject(t, pgtest.Database(t))
			p.bill(t, section(t, heading), func() string { return p.invoices(t, "invoices") })
		})
	}
}

// pip installs the package from a git URL. It brings its types, schema and licence, and needs no other package.
func TestInstallFromGit(t *testing.T) {
	venv, repository := emptyEnvironment(t), t.TempDir()
	must(0, os.CopyFS(filepath.Join(repository, "clients", "python"), os.DirFS(pyclient.Source(t))))
	run(t, repository, []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "sh", "-ec",
		"git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm package")
	from := regexp.MustCompile(`'git\+file://\S+(#\S+)'`).FindStringSubmatch(section(t, "Install"))
	python := filepath.Join(venv, "bin", "python")
	pinned := "PIP_CONSTRAINT=" + must(filepath.Abs("../../internal/pyclient/requirements.txt")) // for the build
	run(t, venv, []string{keepBytecode, pinned}, must(pypi.Pip(t.Context())), "--python", python, "--disable-pip-version-check", "install", "git+file://"+repository+from[1])
	const look = `import importlib.metadata as m, postrider.aio, postrider._message as message
print([d.name for d in m.distributions()], "postrider/py.typed" in map(str, m.files("postrider")), message.trace_headers())
assert {"LICENSE", "schema.json", "0001_initial.py"} <= {file.name for file in m.files("postrider")}`
	if got := run(t, venv, nil, python, "-c", look); got != "['postrider'] True {}\n" {
		t.Errorf("the environment has %s", got)
	}
}
