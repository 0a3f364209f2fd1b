// Package tools finds or installs the programs and libraries that tests use beside their servers.
package tools

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"

	"github.com/postrider/postrider/internal/servers/installer"
)

// condaPackages are the packages of conda-forge, by their program.
var condaPackages = map[string]string{
	"helm": "kubernetes-helm=3.19.0", "goreleaser": "goreleaser=2.11.2", "prometheus": "prometheus=2.34.0",
	"kube-apiserver": "kubernetes-server=1.34.3", "kubectl": "kubernetes-client=1.34.3", "etcd": "etcd=3.4.16",
}

// FromCondaForge returns the path of one of the programs above. Without micromamba it takes the one on the PATH. If
// there is none either, the error is exec.ErrNotFound.
func FromCondaForge(ctx context.Context, name string) (string, error) {
	dir, err := installer.CondaForge(ctx, condaPackages[name])
	if errors.Is(err, exec.ErrNotFound) {
		if path, missing := exec.LookPath(name); missing == nil {
			return path, nil
		}
	}
	return filepath.Join(dir, "bin", name), err
}

// Faketime returns the path of libfaketime, which tells a program another time.
func Faketime(ctx context.Context) (string, error) {
	look := func() string {
		found, _ := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1")
		if len(found) == 0 {
			return ""
		}
		return found[0]
	}
	return installer.Debian(ctx, look, "libfaketime")
}

// PgBouncer returns the path of PgBouncer.
func PgBouncer(ctx context.Context) (string, error) {
	look := func() string { return firstProgram("pgbouncer", "/usr/sbin/pgbouncer", "/opt/homebrew/bin/pgbouncer") }
	return installer.Debian(ctx, look, "pgbouncer")
}

// firstProgram returns the path of the first of the programs that is installed, or nothing.
func firstProgram(names ...string) string {
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}
