package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
)

// LatestRelease is the commit of the latest release.
const LatestRelease = "fa944883"

// EnvPrevious can give the absolute path of a built binary of the latest release.
const EnvPrevious = "POSTRIDER_TEST_PREVIOUS"

var errNoHistory = errors.New("this checkout lacks the history: use a full clone, or run git fetch --unshallow")

// buildScript builds the commit $1 into the folder $2. It inherits the tests' GOFLAGS, so it compiles only the packages
// that differ from today's.
const buildScript = `set -o pipefail; mkdir -p "$2/src" &&
	git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2/src" &&
	go build -C "$2/src" -buildvcs=false -ldflags=-s -o ../postrider ./cmd/postrider && rm -r "$2/src"`

// Released returns the path of a release's postrider. The first call on a machine builds it from the repository's
// history, while other processes wait. If it is not built yet and the checkout lacks the commit, the test is skipped.
func Released(t testing.TB, commit string) string {
	t.Helper()
	if path := os.Getenv(EnvPrevious); path != "" && commit == LatestRelease {
		return path
	}
	path, err := BuildRelease(t.Context(), commit)
	requireRelease(t, commit, err)
	return path
}

// BuildRelease is Released for programs that are no tests.
func BuildRelease(ctx context.Context, commit string) (path string, err error) {
	dir, err := fromHistory(ctx, "released-", commit, buildScript)
	return filepath.Join(dir, "postrider"), err
}

// extractScript writes the files of the commit $1 into the folder $2.
const extractScript = `set -o pipefail; mkdir -p "$2" &&
	git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2"`

// ReleasedSource returns the path of a release's files. It skips the test as Released does.
func ReleasedSource(t testing.TB, commit string) string {
	t.Helper()
	dir, err := fromHistory(t.Context(), "released-source-", commit, extractScript)
	requireRelease(t, commit, err)
	return dir
}

// fromHistory returns a folder of the cache, which a script has filled from a commit.
func fromHistory(ctx context.Context, prefix, commit, script string) (string, error) {
	return installer.Cached(ctx, prefix+commit, func(ctx context.Context, dir string) error {
		if err := installer.Run(ctx, "", "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
			return fmt.Errorf("%w (%q)", errNoHistory, err)
		}
		return installer.Run(ctx, "", "bash", "-c", script, "build", commit, dir)
	})
}

func requireRelease(t testing.TB, commit string, err error) {
	t.Helper()
	if errors.Is(err, errNoHistory) {
		t.Skipf("cannot build the release %s, because %v", commit, err)
	}
	if err != nil {
		t.Fatalf("build the release %s: %v", commit, err)
	}
}
