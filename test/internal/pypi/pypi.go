// Package pypi gets Python programs from PyPI for tests.
package pypi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/postrider/postrider/internal/servers/installer"
)

// ErrNoPython means that this machine has no Python 3.15 that can make virtual environments.
var ErrNoPython = errors.New("install Python 3.15 with venv")

// Install returns the path of python in a virtual environment with the packages of a
// requirements.txt. That file must list all packages that are needed, with their versions. The
// first call downloads them, later ones find them in a cache. The name is for people who look into
// the cache.
func Install(ctx context.Context, name string, requirements []byte) (python string, err error) {
	dir, err := installer.Cached(ctx, installer.CacheName(name, requirements), func(ctx context.Context, dir string) error {
		if err := Empty(ctx, dir); err != nil {
			return err
		}
		fmt.Fprintln(os.Stderr, "from PyPI:", name)
		file := filepath.Join(dir, "requirements.txt")
		if err := os.WriteFile(file, requirements, 0o644); err != nil {
			return err
		}
		return Add(ctx, dir, "--requirement", file)
	})
	return pythonIn(dir), err
}

// Empty makes a virtual environment without any package.
func Empty(ctx context.Context, dir string) error {
	if _, err := Pip(ctx); err != nil {
		return err
	}
	return installer.Run(ctx, "", "python3", "-m", "venv", "--without-pip", dir)
}

// Add installs packages, without their dependencies, into the virtual environment in dir. It uses
// uv, which needs far less processor time than pip.
func Add(ctx context.Context, dir string, args ...string) error {
	pip, err := Pip(ctx)
	if err != nil {
		return err
	}
	install := []string{"pip", "install", "--quiet", "--no-cache", "--no-deps", "--system-certs", "--python", pythonIn(dir)}
	if index := os.Getenv("PIP_INDEX_URL"); index != "" { // uv does not read the settings of pip
		install = append(install, "--default-index", index)
	}
	return installer.Run(ctx, "", filepath.Join(filepath.Dir(pip), "uv"), append(install, args...)...)
}

// Pip returns the path of a pip. Its virtual environment also has uv.
func Pip(ctx context.Context) (string, error) {
	const uv = "uv==0.14.1"
	dir, err := installer.Cached(ctx, installer.CacheName("uv", []byte(uv)), func(ctx context.Context, dir string) error {
		if exec.CommandContext(ctx, "python3", "-c", "import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))").Run() != nil {
			return ErrNoPython
		}
		if err := installer.Run(ctx, "", "python3", "-m", "venv", dir); err != nil {
			return err
		}
		return installer.Run(ctx, "", pythonIn(dir), "-m", "pip", "--quiet", "--disable-pip-version-check", "install", "--no-deps", "--no-compile", uv)
	})
	return filepath.Join(dir, "bin", "pip"), err
}

func pythonIn(dir string) string { return filepath.Join(dir, "bin", "python") }
