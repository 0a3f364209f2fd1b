//go:build unix

package workers

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// These tests run the commands of docs/guide/install.md and docs/guide/packaging.md.

const (
	root        = "../../.."
	ownPlatform = runtime.GOOS + "/" + runtime.GOARCH
	ownVersion  = ownPlatform + ")" // ends the output of postrider version
)

// guideBlock returns the first block in a language under a heading of one of the two pages.
func guideBlock(t *testing.T, heading, language string) string {
	t.Helper()
	pages := string(must(os.ReadFile(root+"/docs/guide/install.md"))) + string(must(os.ReadFile(root+"/docs/guide/packaging.md")))
	_, text, _ := strings.Cut(pages, "# "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(text)
	if block == nil {
		t.Fatalf("the pages have no %s under %q", language, heading)
	}
	return block[1]
}

func (p project) sh(want, script string) {
	p.t.Helper()
	p.run(true, want, "sh", "-ec", script)
}

func (p project) write(name, text string) {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	check(p.t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(p.t, os.WriteFile(path, []byte(text), 0o700))
}

func (p project) with(variables ...string) project {
	p.env = slices.Concat(p.env, variables)
	return p
}

// userProject has an empty database, and only these tools and a few standard ones on its PATH. Its only registry is
// an empty one, which fails the test if a tool asks it for our name.
func userProject(t *testing.T, tools ...string) project {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "postrider") {
			t.Errorf("the registry was asked for %s", r.URL.Path)
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(registry.Close)
	path, dir := t.TempDir(), filepath.Join(t.TempDir(), "shop")
	check(t, os.Mkdir(dir, 0o700))
	for _, tool := range append(tools, "sh", "cp", "mkdir", "git", "uname", "basename", "sed") {
		check(t, os.Symlink(must(exec.LookPath(tool)), filepath.Join(path, filepath.Base(tool))))
	}
	return project{t, dir, []string{
		"PATH=" + filepath.Join(dir, ".venv/bin") + ":" + path, "DATABASE_URL=" + pgtest.Database(t), "no_proxy=127.0.0.1",
		"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_ALLOW_PROTOCOL=file",
		"npm_config_registry=" + registry.URL, "npm_config_userconfig=" + os.DevNull, "npm_config_cache=" + t.TempDir(),
		"npm_config_audit=false", "npm_config_update_notifier=false",
		"PIP_INDEX_URL=" + registry.URL, "PIP_EXTRA_INDEX_URL=", "PIP_CONFIG_FILE=" + os.DevNull, "PIP_NO_CACHE_DIR=1",
		"PIP_DISABLE_PIP_VERSION_CHECK=1", "PYTHONDONTWRITEBYTECODE=",
		"UV_DEFAULT_INDEX=" + registry.URL, "UV_INDEX=" + registry.URL, "UV_EXTRA_INDEX_URL=" + registry.URL, "UV_NO_CONFIG=1",
		"UV_CACHE_DIR=" + t.TempDir(), "UV_PYTHON_DOWNLOADS=never",
	}}
}

// nodeProject finds pg and esbuild in the folder above it.
func nodeProject(t *testing.T) project {
	p := userProject(t, "node", "npm", "npx")
	check(t, os.Symlink(npm.Modules(t, root+"/clients/node/test"), filepath.Join(p.dir, "../node_modules")))
	p.write("package.json", "{}")
	p.write("first.mjs", string(must(os.ReadFile("testdata/first.mjs"))))
	return p
}

// pythonProject has pip and uv, which install into its empty .venv.
func pythonProject(t *testing.T, tools ...string) project {
	pip := must(pypi.Pip(t.Context()))
	p := userProject(t, append(tools, pip, filepath.Join(filepath.Dir(pip), "uv"))...)
	check(t, pypi.Empty(t.Context(), filepath.Join(p.dir, ".venv")))
	return p.with("PIP_PYTHON=" + p.file(".venv/bin/python"))
}

// billInPython runs a first program with the package in .venv.
func (p project) billInPython() {
	p.t.Helper()
	pyclient.ShareLibraries(p.t, p.file(".venv"))
	p.run(true, "4711", p.file(".venv/bin/python"), must(filepath.Abs("testdata/first.py")))
}

// twoPlatforms returns a directory with the packages that the guide names. Small scripts stand in for the binaries.
func twoPlatforms(t *testing.T) string {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the guide's example deploys on linux/amd64")
	}
	p, script := slimPackages(t), must(filepath.Abs(root+"/scripts/packages.py"))
	p.write("linux", fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\"\n", programs.Path(programs.Postrider)))
	p.write("mac", "#!/bin/sh\nexit 1\n")
	p.run(true, ".whl", "python3", script, "bundle", ".", "linux/amd64", "linux")
	p.run(true, ".whl", "python3", script, "bundle", ".", "darwin/arm64", "mac")
	return p.dir
}

func TestInstallForSeveralPlatforms(t *testing.T) {
	slow(t)
	packages := "PACKAGES=" + twoPlatforms(t)

	t.Run("a lock file made on a Mac installs on Linux", func(t *testing.T) {
		p := nodeProject(t).with(packages)
		p.sh("", `mkdir vendor; cp "$PACKAGES"/slim/*.tgz "$PACKAGES"/binaries/* vendor`)
		install, verify, _ := strings.Cut(guideBlock(t, "npm on several platforms", "sh"), "npx")
		p.with("npm_config_os=darwin", "npm_config_cpu=arm64").sh("", install)
		p.run(false, "was installed for darwin-arm64, but this is linux-x64: run `npm ci` here", "sh", "-c", "npx"+verify)
		p.run(false, "without --omit=optional", "sh", "-c", "npm ci --omit=optional; npx"+verify)
		p.sh(ownVersion, "npm ci; npx"+verify)
		binary := p.file("node_modules/@postrider/*/bin/postrider")
		check(t, os.Chmod(binary, 0o600))
		p.run(false, binary+" is not executable", "sh", "-c", "npx"+verify)
		check(t, os.Chmod(binary, 0o700))
		p.sh("4711", "node first.mjs")
	})
	t.Run("a bundle runs a copy of the binary", func(t *testing.T) {
		p := nodeProject(t).with(packages)
		p.sh(ownVersion, `mkdir vendor; cp "$PACKAGES"/*-linux-x64.tgz vendor;`+guideBlock(t, "Node.js", "sh"))
		p.write("copy-binary.mjs", guideBlock(t, "With a bundler", "js"))
		p.sh("", `../node_modules/.bin/esbuild first.mjs --bundle --platform=node --format=esm --external:pg --outfile=dist/server.mjs
			node copy-binary.mjs`)
		check(t, os.RemoveAll(p.file("node_modules")))
		p.run(false, "in the `binary` option", "node", "dist/server.mjs")
		p.run(true, "4711", "node", "dist/server.mjs", p.file("dist/postrider"))
	})
	t.Run("pip", func(t *testing.T) {
		p := pythonProject(t).with(packages)
		p.write("requirements.txt", guideBlock(t, "pip on several platforms", "text"))
		p.sh(ownVersion, `mkdir vendor; cp "$PACKAGES"/*.whl vendor;`+guideBlock(t, "pip on several platforms", "sh"))
	})
	t.Run("pip replaces the slim wheel", func(t *testing.T) {
		p := pythonProject(t).with(packages)
		p.sh("", `mkdir vendor; cp "$PACKAGES"/*linux*.whl vendor; uv pip install "$PACKAGES"/slim/*.whl`)
		const find = "from postrider._binary import find; find(None)"
		p.run(false, "--force-reinstall", p.file(".venv/bin/python"), "-c", find)
		p.sh(ownVersion, strings.Replace(guideBlock(t, "Python", "sh"), "install", "install --force-reinstall", 1))
		check(t, os.Chmod(p.file(".venv/bin/postrider"), 0o600))
		p.run(false, "postrider is not executable", p.file(".venv/bin/python"), "-c", find)
	})
	t.Run("a lock file of uv works in another folder", func(t *testing.T) {
		first, second := pythonProject(t).with(packages), pythonProject(t)
		first.write("pyproject.toml", guideBlock(t, "uv", "toml"))
		first.sh(ownVersion, `mkdir vendor; cp "$PACKAGES"/*.whl vendor;`+guideBlock(t, "uv", "sh"))
		for _, name := range []string{"pyproject.toml", "uv.lock", "vendor"} {
			check(t, os.Rename(first.file(name), filepath.Join(second.dir, name)))
		}
		second.sh(ownVersion, "mkdir src; cd src; uv run --locked postrider version")
		second.sh("", "uv sync --no-sources")
		second.billInPython()
	})
}

// repository returns the URL of a git repository with the clients. Outside the whole matrix, its cmd/postrider
// only starts the binary that is built already.
func repository(t *testing.T) string {
	p := project{t, t.TempDir(), []string{"GIT_CONFIG_GLOBAL=" + os.DevNull, "ROOT=" + must(filepath.Abs(root))}}
	if testsize.Wide() {
		p.sh("", `git init -q; git --work-tree "$ROOT" add --all`)
	} else {
		p.write("go.mod", "module example.com/launcher\n\ngo 1.21\n")
		p.write("cmd/postrider/main.go", fmt.Sprintf(`package main
			import "os"
			import "syscall"
			func main() { panic(syscall.Exec(%q, os.Args, os.Environ())) }`, programs.Path(programs.Postrider)))
		p.sh("", `git init -q; git add .; git --work-tree "$ROOT" add Makefile scripts clients`)
	}
	p.sh("", "git -c user.name=test -c user.email=test@example.com commit -qm release")
	return "file://" + p.dir
}

// buildRequirements returns a folder with the wheel that the Python package's build needs.
func buildRequirements(t *testing.T) string {
	requirement := regexp.MustCompile(`flit-core==\S+`).Find(must(os.ReadFile("../../internal/pyclient/requirements.txt")))
	pip := must(pypi.Pip(t.Context()))
	return must(installer.Cached(t.Context(), installer.CacheName("flit", requirement), func(ctx context.Context, dir string) error {
		return installer.Run(ctx, "", pip, "download", "--disable-pip-version-check", "--no-deps", "--dest", dir, string(requirement))
	}))
}

func TestInstallFromGit(t *testing.T) {
	slow(t)
	flit := buildRequirements(t)
	env := []string{"REPO=" + repository(t), "PIP_FIND_LINKS=" + flit, "UV_FIND_LINKS=" + flit}
	const pyproject = "[project]\nname = 'shop'\nversion = '1'\nrequires-python = '>=3.15'\n"

	t.Run("pip builds the binary", func(t *testing.T) {
		p := pythonProject(t, "go").with(env...).with("GOOS=plan9") // the binary is for this Python, whatever Go's default
		p.sh(ownVersion, guideBlock(t, "pip from git", "sh"))
		p.billInPython()
	})
	t.Run("uv builds the binary and keeps the URL", func(t *testing.T) {
		p := pythonProject(t, "go").with(env...)
		p.write("pyproject.toml", pyproject)
		p.sh(ownVersion, guideBlock(t, "uv from git", "sh"))
		if text := string(must(os.ReadFile(p.file("pyproject.toml")))); !strings.Contains(text, `"postrider @ git+file://`) {
			t.Errorf("the dependency has no URL:\n%s", text)
		}
		p.billInPython()
	})
	t.Run("without a working Go", func(t *testing.T) {
		const install = `uv pip install --verbose --no-cache --reinstall "postrider @ git+$REPO#subdirectory=clients/python"`
		p := pythonProject(t).with(env...)
		p.sh("this wheel has no binary, which work() needs: go is not on the PATH", install)
		p.write(".venv/bin/go", "#!/bin/sh\necho this Go is too old; exit 1\n")
		p.sh("this Go is too old", install)
		p.sh("", "python -c 'import postrider'; test ! -e .venv/bin/postrider")
		p.with("POSTRIDER_BUILD_BINARY=1").run(false, "cannot build the binary", "sh", "-c", install)
		p.with("POSTRIDER_BUILD_BINARY=yes").run(false, "set it to 1", "sh", "-c", install)
	})
	t.Run("make packages builds for each platform", func(t *testing.T) {
		p := pythonProject(t, "go", "make", "rm").with(env...)
		// With this Python, the build finds pip. The script in place of the compiler records its target.
		p = p.with("PIP_PYTHON=", "PYTHON_BIN="+filepath.Dir(must(pypi.Pip(t.Context()))))
		p.write("compiler", "#!/bin/sh\necho \"built for $GOOS/$GOARCH\" > bin/packages/postrider\n")
		p.sh("", `git clone -q "$REPO" clone
			PATH="$PYTHON_BIN:$PATH" make -C clone packages ONLY=wheel PLATFORMS="darwin/arm64 windows/amd64" GO="$PWD/compiler"`)
		p.file("clone/bin/packages/slim/*-any.whl")
		const contents = "import sys, zipfile; wheel = zipfile.ZipFile(sys.argv[1]); print(*map(wheel.read, wheel.namelist()[:1]))"
		for wheel, platform := range map[string]string{"*_arm64.whl": "darwin/arm64", "*-win_amd64.whl": "windows/amd64"} {
			p.run(true, "built for "+platform, p.file(".venv/bin/python"), "-c", contents, p.file("clone/bin/packages/"+wheel))
		}
	})
	if !testsize.Wide() {
		return // the next test compiles the TypeScript sources again
	}
	t.Run("npm installs what a clone has built", func(t *testing.T) {
		p := nodeProject(t)
		build, install, _ := strings.Cut(guideBlock(t, "npm from git", "sh"), "mkdir")
		project{t, p.dir, env}.sh("", build) // gets the compiler that the lock file names from the machine's registry
		p.sh("4711", "mkdir"+install+"node first.mjs")
	})
}
