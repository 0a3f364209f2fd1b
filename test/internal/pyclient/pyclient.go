// Package pyclient gives tests the package of clients/python, installed from its wheel.
package pyclient

import (
	"context"
	_ "embed"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/test/internal/pypi"
)

//go:embed requirements.txt
var requirements []byte

// Python returns the path of a python that has the package, and the libraries of requirements.txt.
// Without Python it skips the test.
func Python(t testing.TB) string {
	t.Helper()
	return filepath.Join(folder(t), "bin", "python")
}

// Wheel returns the path of the package's wheel.
func Wheel(t testing.TB) string {
	t.Helper()
	wheels, err := filepath.Glob(filepath.Join(folder(t), "*.whl"))
	if len(wheels) != 1 {
		t.Fatalf("wheels: %v, %v", wheels, err)
	}
	return wheels[0]
}

// Source returns the path of clients/python.
func Source(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		source := filepath.Join(dir, "clients", "python")
		if _, err := os.Stat(filepath.Join(source, "pyproject.toml")); err == nil {
			return source
		}
	}
	t.Fatal("clients/python is not above the test's folder", err)
	return ""
}

// ShareLibraries lets the virtual environment in dir import the libraries of requirements.txt. It
// does not get the package.
func ShareLibraries(t testing.TB, dir string) {
	t.Helper()
	if err := share(t.Context(), libraries(t), dir); err != nil {
		t.Fatal(err)
	}
}

func share(ctx context.Context, libraries, dir string) error {
	const write = `import sys, sysconfig
with open(sysconfig.get_path("purelib", vars={"base": sys.argv[1]}) + "/libraries.pth", "w") as file:
    print(sysconfig.get_path("purelib"), file=file)`
	return installer.Run(ctx, "", libraries, "-c", write, dir)
}

// InstallLibraries installs the libraries that Python and Django6 would install when they are first called.
func InstallLibraries(ctx context.Context) error {
	_, err := installLibraries(ctx)
	_, errDjango6 := installDjango6(ctx)
	return errors.Join(err, errDjango6)
}

func installLibraries(ctx context.Context) (python string, err error) {
	return pypi.Install(ctx, "python-libraries", requirements)
}

func libraries(t testing.TB) (python string) {
	t.Helper()
	return installed(t, installLibraries)
}

func installed(t testing.TB, install func(context.Context) (string, error)) (python string) {
	t.Helper()
	python, err := install(t.Context())
	if errors.Is(err, pypi.ErrNoPython) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	return python
}

// folder returns a small virtual environment with the wheel. A change of the package makes a new one.
func folder(t testing.TB) string {
	t.Helper()
	python, source := libraries(t), Source(t)
	files := [][]byte{requirements}
	err := fs.WalkDir(os.DirFS(source), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(source, path))
		files = append(files, []byte(path), text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := installer.Cached(t.Context(), installer.CacheName("python-package", files...), func(ctx context.Context, dir string) error {
		if err := pypi.Empty(ctx, dir); err != nil {
			return err
		}
		const build = "import sys, flit_core.buildapi as flit; flit.build_wheel(sys.argv[1])"
		if err := installer.Run(ctx, source, python, "-c", build, dir); err != nil {
			return err
		}
		return errors.Join(pypi.Add(ctx, dir, "--no-index", "--find-links", dir, "postrider"), share(ctx, python, dir))
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
