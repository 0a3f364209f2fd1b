//go:build unix

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var versionFiles = []string{
	"program/internal/version/version.go", "deploy/helm/postrider/Chart.yaml", "deploy/kubernetes/postrider.yaml",
	"clients/node/package.json", "clients/node/package-lock.json", "clients/python/src/postrider/_version.py",
}

// releaseFixture is a repository that is ready for a release. It has this tree's script and files with versions.
type releaseFixture struct {
	t            *testing.T
	dir, version string
}

func newReleaseFixture(t *testing.T) releaseFixture {
	t.Parallel()
	f := releaseFixture{t: t, dir: t.TempDir()}
	for _, name := range append([]string{"scripts/release.sh"}, versionFiles...) {
		text, err := os.ReadFile("../" + name)
		if err != nil {
			t.Fatal(err)
		}
		f.write(name, string(text))
	}
	f.version = regexp.MustCompile(`const source = "v(.*)"`).FindStringSubmatch(f.read(versionFiles[0]))[1]
	f.write("CHANGELOG.md", "# Changelog\n\n## "+f.version+"\n\n- A change.\n\n## 0.1.0\n\n- The start.\n")
	f.run(0, "git init -q; git config user.name test; git config user.email test@example.com; git add .; git commit -qm release")
	return f
}

func (f releaseFixture) read(name string) string {
	f.t.Helper()
	text, err := os.ReadFile(filepath.Join(f.dir, name))
	if err != nil {
		f.t.Fatal(err)
	}
	return string(text)
}

func (f releaseFixture) write(name, text string) {
	f.t.Helper()
	path := filepath.Join(f.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		f.t.Fatal(err)
	}
}

// run runs a script with the release's tag in $TAG. It must exit with the code, and print each wanted text.
func (f releaseFixture) run(code int, script string, want ...string) {
	f.t.Helper()
	// Starting the new file directly could fail with "text file busy" while another test forks.
	script = strings.ReplaceAll(script, "release.sh", "bash scripts/release.sh")
	command := exec.CommandContext(f.t.Context(), "bash", "-ec", script)
	command.Dir = f.dir
	command.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "TAG=v"+f.version)
	out, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != code {
		f.t.Fatalf("%s: %v, want exit code %d\n%s", script, err, code, out)
	}
	for _, text := range want {
		if !strings.Contains(string(out), text) {
			f.t.Errorf("%s: want %q in\n%s", script, text, out)
		}
	}
}

const noTags = `test -z "$(git tag)"`

// It also fails if the versions in this tree disagree.
func TestReleaseCreatesBothTags(t *testing.T) {
	f := newReleaseFixture(t)
	f.run(1, "release.sh --check $TAG", "there is no tag v"+f.version)
	f.run(0, noTags)
	f.run(0, "release.sh $TAG", "git push --atomic origin v"+f.version+" clients/go/v"+f.version)
	f.run(0, `test "$(git tag --points-at HEAD | xargs)" = "clients/go/$TAG $TAG"`)

	f.write("CHANGELOG.md", "## 99.0.0 (unreleased)\n")
	f.run(0, "git commit -qam later; release.sh --check $TAG")
}

func TestReleaseCompletesAMissingTag(t *testing.T) {
	f := newReleaseFixture(t)
	f.run(1, "git tag $TAG; release.sh --check $TAG", "there is no tag clients/go/v")
	f.run(0, "release.sh $TAG; release.sh --check $TAG")
}

func TestReleaseNeverMovesATag(t *testing.T) {
	f := newReleaseFixture(t)
	f.run(1, "git tag clients/go/$TAG; git commit -q --allow-empty -m later; release.sh $TAG", "is on another commit")
	f.run(1, "git tag $TAG; release.sh --check $TAG", "but clients/go/v")
}

func TestReleaseNeedsACleanTree(t *testing.T) {
	f := newReleaseFixture(t)
	f.run(1, "touch forgotten.go; release.sh $TAG", "the working tree has changes")
	f.run(0, noTags)
}

func TestReleaseNamesEachFileWithAnotherVersion(t *testing.T) {
	f := newReleaseFixture(t)
	for _, name := range versionFiles {
		f.write(name, strings.Replace(f.read(name), f.version, "0.0.1", 1))
	}
	f.run(1, "git commit -qam older; release.sh $TAG", versionFiles...)
	f.run(0, noTags)
	f.run(1, "git tag $TAG; git tag clients/go/$TAG; release.sh --check $TAG", versionFiles...)
}

func TestReleaseNeedsAFinishedChangelog(t *testing.T) {
	f := newReleaseFixture(t)
	for _, text := range []string{"## V (unreleased)\n- A change.\n", "## V1\n- A change.\n", "## V\n\n## 0.1.0\n- The start.\n", ""} {
		f.write("CHANGELOG.md", strings.ReplaceAll(text, "V", f.version))
		f.run(1, "git commit -qam changelog; release.sh $TAG", "CHANGELOG.md")
	}
	f.run(0, noTags)
	f.run(1, "git tag $TAG; git tag clients/go/$TAG; release.sh --check $TAG", "CHANGELOG.md")
}

func TestReleaseRejectsWrongArguments(t *testing.T) {
	f := newReleaseFixture(t)
	for _, arguments := range []string{"", "--check", "1.2.3", "v1.2", "v1.02.3", "$TAG-rc1", "clients/go/v1.2.3", "$TAG --check"} {
		f.run(2, "release.sh "+arguments, "usage:")
	}
}
