package pyclient

import (
	"context"
	_ "embed"
	"errors"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/test/internal/pypi"
)

//go:embed requirements-django6.txt
var django6Requirements []byte

// Django6 returns the path of a python that has the package and Django 6, but not the backport
// django-tasks. Without Python it skips the test.
func Django6(t testing.TB) string {
	t.Helper()
	wheel, libraries := Wheel(t), installed(t, installDjango6)
	name := installer.CacheName("python-package-django6", []byte(wheel), []byte(libraries))
	dir, err := installer.Cached(t.Context(), name, func(ctx context.Context, dir string) error {
		if err := pypi.Empty(ctx, dir); err != nil {
			return err
		}
		return errors.Join(pypi.Add(ctx, dir, "--no-index", wheel), share(ctx, libraries, dir))
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "bin", "python")
}

func installDjango6(ctx context.Context) (python string, err error) {
	return pypi.Install(ctx, "django6-libraries", django6Requirements)
}
