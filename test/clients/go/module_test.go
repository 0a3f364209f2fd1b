package goclient

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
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

// The service gains one requirement, and keeps its go line. The repository also has the main module's
// go.mod, which would raise both.
func TestInstallFromGitRaisesNothing(t *testing.T) {
	testsize.Slow(t)
	repository, service := t.TempDir(), t.TempDir()
	env := append(os.Environ(), "GOWORK=off", "GOTOOLCHAIN=local", "GOPROXY=off", "GOPRIVATE=github.com/postrider", "GONOPROXY=github.com/postrider",
		"GOSUMDB=off", "GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"),
		"GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/postrider/postrider")
	run := func(dir, line string) string {
		t.Helper()
		words := strings.Fields(line)
		command := exec.CommandContext(t.Context(), words[0], words[1:]...)
		command.Dir, command.Env = dir, env
		out, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	mainModule, err := os.ReadFile("../../../go.mod")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(repository, "go.mod"), mainModule, 0o600))
	must(t, os.CopyFS(filepath.Join(repository, "clients/go"), os.DirFS("../../../clients/go")))
	for _, line := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com commit -m release", "tag v0.4.0", "tag clients/go/v0.4.0"} {
		run(repository, "git "+line)
	}

	must(t, os.CopyFS(service, os.DirFS("testdata/service")))
	must(t, os.WriteFile(filepath.Join(service, "go.mod"), []byte("module shop\n\ngo 1.21\n"), 0o600))
	run(service, "go get "+module)
	run(service, "go build .")
	if got, want := run(service, "go list -m -f {{.Path}}@{{.Version}},go{{.GoVersion}} all"), "shop@,go1.21\n"+module+"@v0.4.0,go1.21\n"; got != want {
		t.Errorf("the service's modules are\n%swant\n%s", got, want)
	}
}
