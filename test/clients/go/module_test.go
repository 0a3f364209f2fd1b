package goclient

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

const module = "github.com/postrider/postrider/clients/go"

func TestAPoolDoesNotCompile(t *testing.T) {
	testsize.Slow(t)
	out, _ := exec.CommandContext(t.Context(), "go", "build", "./testdata/pools").CombinedOutput()
	for _, name := range []string{"pgxPool", "pgxConn", "sqlPool", "sqlConn"} {
		if !regexp.MustCompile(name + `.* does not (match|implement) postrider`).Match(out) {
			t.Errorf("the compiler does not reject %s:\n%s", name, out)
		}
	}
}

// installCommands returns a page's block of commands that begins with start.
func installCommands(t *testing.T, page, start string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + page)
	must(t, err)
	block := regexp.MustCompile("(?s)```sh\n(" + regexp.QuoteMeta(start) + ".*?)```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("%s has no commands that begin with %q", page, start)
	}
	return string(block[1])
}

// The service gains one requirement, and keeps its go line. The repository also has the main module's
// go.mod, which would raise both. Go takes the tagged release, not the commit after it.
func TestInstallFromGitRaisesNothing(t *testing.T) {
	testsize.Slow(t)
	commands := installCommands(t, "docs/guide/install.md", "export GOPRIVATE") + installCommands(t, "docs/guide/go-sql.md", "go get")
	repository, service := t.TempDir(), t.TempDir()
	env := append(os.Environ(), "GOWORK=off", "GOTOOLCHAIN=local", "GOPROXY=off", "GOPRIVATE=", "GONOPROXY=", "GOENV=off",
		"GOSUMDB=off", "GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"),
		"GIT_CONFIG_GLOBAL="+filepath.Join(t.TempDir(), "gitconfig"), "GIT_ALLOW_PROTOCOL=file", "REPO=file://"+repository)
	run := func(dir, script string) string {
		t.Helper()
		command := exec.CommandContext(t.Context(), "sh", "-ec", script)
		command.Dir, command.Env = dir, env
		out, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	mainModule, err := os.ReadFile("../../../go.mod")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(repository, "go.mod"), mainModule, 0o600))
	must(t, os.CopyFS(filepath.Join(repository, "clients/go"), os.DirFS("../../../clients/go")))
	run(repository, `git init; git config user.name test; git config user.email test@example.com
		git add .; git commit -m release; git tag v0.5.0; git tag clients/go/v0.5.0; git commit --allow-empty -m unreleased`)

	must(t, os.CopyFS(service, os.DirFS("testdata/service")))
	must(t, os.WriteFile(filepath.Join(service, "go.mod"), []byte("module shop\n\ngo 1.21\n"), 0o600))
	run(service, commands+"go build .")
	if got, want := run(service, "go list -m -f {{.Path}}@{{.Version}},go{{.GoVersion}} all"), "shop@,go1.21\n"+module+"@v0.5.0,go1.21\n"; got != want {
		t.Errorf("the service's modules are\n%swant\n%s", got, want)
	}
}
