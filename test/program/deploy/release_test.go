package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	module = "github.com/postrider/postrider"
	tag    = "v0.99.0"
)

// run runs a program with more variables, and returns its output.
func run(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// release returns a git repository with the files of this tree and a tag.
func release(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	tree, err := filepath.Abs("../../..")
	must(t, err)
	env := []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}
	for _, args := range [][]string{
		{"init", "-q"}, {"--work-tree", tree, "add", "--all"}, {"commit", "-qm", "Release"}, {"tag", tag}, {"tag", "clients/go/" + tag}, {"checkout", "-q", "."},
		{"remote", "add", "origin", "https://" + module},
	} {
		run(t, dir, env, "git", append([]string{"-c", "user.name=Test", "-c", "user.email=test@example.com"}, args...)...)
	}
	return dir
}

// In the full size, goreleaser also builds the program for all six platforms.
func TestReleaseConfiguration(t *testing.T) {
	t.Parallel()
	goreleaser, repository := program(t, "goreleaser"), release(t)
	env := []string{"IMAGE=registry.example/postrider", "PATH=" + filepath.Dir(program(t, "helm")) + string(os.PathListSeparator) + os.Getenv("PATH")}
	run(t, repository, env, goreleaser, "check")
	if !testsize.Full() {
		return
	}
	run(t, repository, env, goreleaser, "release", "--skip=publish,docker,sbom,announce", "--timeout=2h")
	sums, err := os.ReadFile(filepath.Join(repository, "dist/checksums.txt"))
	must(t, err)
	for _, name := range []string{"linux_amd64.tar.gz", "linux_arm64.tar.gz", "darwin_amd64.tar.gz", "darwin_arm64.tar.gz", "windows_amd64.zip", "windows_arm64.zip", "0.99.0.tgz",
		"-slim.tgz", "-linux-x64.tgz", "-win32-arm64.tgz", "postrider-binary-darwin-arm64-", "-any.whl", "_aarch64.whl", "-win_amd64.whl"} {
		if !strings.Contains(string(sums), name) {
			t.Errorf("the release lacks %s:\n%s", name, sums)
		}
	}
}

// The go command gets the module from a git URL, and its dependencies from this machine's cache. The
// short size leaves out the command, which takes a minute.
func TestInstallFromGit(t *testing.T) {
	t.Parallel()
	app, bin := t.TempDir(), t.TempDir()
	run(t, "../../..", []string{"GOWORK=off"}, "go", "mod", "download")
	env := []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + release(t) + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + module, "GIT_ALLOW_PROTOCOL=file",
		"GOPRIVATE=" + module, "GONOSUMDB=*", "GOPROXY=file://" + run(t, ".", nil, "go", "env", "GOMODCACHE") + "/cache/download",
		"GOMODCACHE=" + t.TempDir(), "GOWORK=off", "CGO_ENABLED=0", "GOBIN=" + bin,
		"GOFLAGS=-modcacherw -trimpath " + os.Getenv("GOFLAGS"), // with the same flags, the dependencies are compiled already
	}
	must(t, os.WriteFile(filepath.Join(app, "main.go"), []byte(`package main

import "`+module+`/outbox"

func main() { println((&outbox.Message{Topic: "orders"}).Topic) }
`), 0o644))
	run(t, app, env, "go", "mod", "init", "shop")
	run(t, app, env, "go", "get", module+"/outbox@"+tag)
	if got := run(t, app, env, "go", "run", "."); got != "orders" {
		t.Errorf("the application prints %q", got)
	}
	// go install refuses a module with these directives: https://go.dev/ref/mod#go-install.
	directives := run(t, "../../..", nil, "go", "mod", "edit", "-print")
	if found := regexp.MustCompile(`(?m)^(replace|exclude) .*`).FindString(directives); found != "" {
		t.Errorf("go.mod has %q", found)
	}
	if !testsize.Full() {
		return
	}
	run(t, app, env, "go", "install", "-ldflags=-w", module+"/cmd/postrider@"+tag)
	if got := run(t, app, nil, filepath.Join(bin, "postrider"), "version"); !strings.HasPrefix(got, "postrider "+tag+" ") {
		t.Errorf("the version is %q, want that of the tag", got)
	}
}

func TestCompletionInBash(t *testing.T) {
	t.Parallel()
	const script = `source <("$0" completion bash); COMP_WORDS=("$0" "$@") COMP_CWORD=$#; _postrider "$0"; echo "${COMPREPLY[*]}"`
	for line, want := range map[string]string{
		"re": "reshard relay retry release replay resume", "migrate ": "up status print", "migrate up --sh": "--shards", "compl": "completion",
		"completion ": "bash zsh fish", "relay --db x --lea": "--lease", "status --config ": "", "status -c s": "", "$(nonsense) --x": "",
	} {
		args := slices.Concat([]string{"-c", script, programs.Path(programs.Postrider)}, strings.Split(line, " "))
		if got := run(t, t.TempDir(), []string{programs.RaceDetector}, "bash", args...); got != want {
			t.Errorf("postrider %s<Tab> offers %q, want %q", line, got, want)
		}
	}
}
