package python

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// hatchling has all that an editable install with that backend needs.
const hatchling = "editables==0.6 hatchling==1.33.0 packaging==26.4 pathspec==1.1.1 pluggy==1.7.0 tomlkit==0.15.3 trove-classifiers==2026.9.21.13"

// The project of "uv" in docs/guide/packaging.md builds with hatchling, and its lock file works in another folder.
// The slim wheel stands in for each platform's, and uv has no registry.
func TestTheRecipeForHatchling(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	wheel, pip := must(os.ReadFile(pyclient.Wheel(t))), must(pypi.Pip(t.Context()))
	backend := must(installer.Cached(t.Context(), installer.CacheName("hatchling", []byte(hatchling)), func(ctx context.Context, dir string) error {
		download := []string{"download", "--disable-pip-version-check", "--no-deps", "--dest", dir}
		return installer.Run(ctx, "", pip, append(download, strings.Fields(hatchling)...)...)
	}))
	p := project{t.TempDir(), []string{searchPath(pip), "UV_NO_INDEX=1", "UV_OFFLINE=1", "UV_FIND_LINKS=" + backend,
		"UV_NO_CONFIG=1", "UV_CACHE_DIR=" + t.TempDir(), "UV_PYTHON_DOWNLOADS=never"}}
	p.sh(t, "mkdir -p first/vendor first/shop; touch first/shop/__init__.py")

	page := string(must(os.ReadFile("../../../docs/guide/packaging.md")))
	pyproject := "[build-system]\nrequires = ['hatchling']\nbuild-backend = 'hatchling.build'\n"
	for _, block := range regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllStringSubmatch(page, -1) {
		pyproject += block[1]
	}
	pyproject = strings.ReplaceAll(pyproject, advised(t, "replace `(.*?)` with", page), advised(t, "replace `.*?` with `(.*?)`", page))
	addPiece(filepath.Join(p.dir, "first/pyproject.toml"), pyproject)
	for _, name := range regexp.MustCompile(`vendor/\S+\.whl`).FindAllString(pyproject, -1) {
		must(0, os.WriteFile(filepath.Join(p.dir, "first", name), wheel, 0o600))
	}
	p.sh(t, "uv lock --project first; mv first second; cd second/shop; uv run --locked python -c 'import postrider.testing, shop'")
}
