//go:build unix

package workers

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// project is a directory in which commands run.
type project struct {
	t   *testing.T
	dir string
	env []string
}

// emptyProject has an empty database, and only Node.js and a shell on its PATH.
func emptyProject(t *testing.T) project {
	path, dir := t.TempDir(), filepath.Join(t.TempDir(), "shop")
	check(t, os.Mkdir(dir, 0o700))
	for _, tool := range []string{"node", "sh"} {
		check(t, os.Symlink(must(exec.LookPath(tool)), filepath.Join(path, tool)))
	}
	return project{t, dir, []string{"PATH=" + path, "DATABASE_URL=" + pgtest.Database(t), "PYTHONDONTWRITEBYTECODE=",
		"npm_config_offline=true", "npm_config_update_notifier=false", "npm_config_cache=" + t.TempDir(),
		"PIP_NO_INDEX=1", "PIP_DISABLE_PIP_VERSION_CHECK=1"}}
}

// run runs a command, which must succeed or fail as stated and print the wanted text. It returns the output.
func (p project) run(succeeds bool, want string, command ...string) string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*programs.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = p.dir, programs.Environment(p.t, p.env...)
	out, err := cmd.CombinedOutput()
	if (err == nil) != succeeds || !strings.Contains(string(out), want) {
		p.t.Fatalf("%v: %v, want %q in:\n%s", command, err, want, out)
	}
	return string(out)
}

// file returns the only file that matches a pattern.
func (p project) file(pattern string) string {
	p.t.Helper()
	files := must(filepath.Glob(filepath.Join(p.dir, pattern)))
	if len(files) != 1 {
		p.t.Fatalf("%s matches %v", pattern, files)
	}
	return files[0]
}

// slimPackages returns a directory with both packages in slim/.
func slimPackages(t *testing.T) project {
	p := project{t: t, dir: t.TempDir()}
	if testsize.Wide() {
		p.run(true, "-slim.tgz", "python3", must(filepath.Abs("../../../scripts/packages.py")), "slim", ".")
		return p
	}
	// Reuse what the other suites have built.
	slim, packed, wheel := filepath.Join(p.dir, "slim"), npm.Packed(t), pyclient.Wheel(t)
	check(t, os.Mkdir(slim, 0o700))
	name := strings.TrimSuffix(filepath.Base(packed), ".tgz") + "-slim.tgz"
	check(t, os.WriteFile(filepath.Join(slim, name), must(os.ReadFile(packed)), 0o600))
	check(t, os.WriteFile(filepath.Join(slim, filepath.Base(wheel)), must(os.ReadFile(wheel)), 0o600))
	return p
}

func TestPackagesWorkWithoutGo(t *testing.T) {
	slow(t)
	script := must(filepath.Abs("../../../scripts/packages.py"))
	native, foreign := slimPackages(t), project{t: t, dir: t.TempDir()}
	check(t, os.CopyFS(foreign.dir, os.DirFS(native.dir)))
	native.run(true, ".whl", "python3", script, "bundle", "--level=0", ".", runtime.GOOS+"/"+runtime.GOARCH, programs.Path(programs.Postrider))
	foreign.run(true, "win_arm64.whl", "python3", script, "bundle", ".", "windows/arm64", os.DevNull)

	t.Run("npm", func(t *testing.T) {
		p := emptyProject(t)
		check(t, os.WriteFile(filepath.Join(p.dir, "package.json"), []byte("{}"), 0o600))
		p.run(false, "EBADPLATFORM", "npm", "install", foreign.file("*.tgz"))
		p.run(true, "added 1 package", "npm", "install", "--ignore-scripts", native.file("*.tgz"))
		p.file("node_modules/postrider/LICENSE")
		p.run(true, runtime.GOARCH, "npx", "--offline", "--no", "postrider", "version")

		check(t, os.Symlink(npm.Modules(t, "../../../clients/node/test"), filepath.Join(p.dir, "../node_modules"))) // for pg
		check(t, os.WriteFile(filepath.Join(p.dir, "first.mjs"), must(os.ReadFile("testdata/first.mjs")), 0o600))
		p.run(true, "4711", "node", "first.mjs")
	})
	t.Run("wheel", func(t *testing.T) {
		p, pip := emptyProject(t), must(pypi.Pip(t.Context()))
		check(t, pypi.Empty(t.Context(), p.dir))
		python := p.file("bin/python")
		p.run(false, "not a supported wheel", pip, "--python", python, "install", foreign.file("*.whl"))
		p.run(true, "installed postrider", pip, "--python", python, "install", native.file("*.whl"))
		p.file("lib/*/site-packages/postrider-*.dist-info/licenses/LICENSE")
		p.run(true, runtime.GOARCH, p.file("bin/postrider"), "version")

		pyclient.ShareLibraries(t, p.dir)
		p.run(true, "4711", python, must(filepath.Abs("testdata/first.py")))
	})
}
