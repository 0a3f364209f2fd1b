// Package condaforge gets programs from conda-forge, for tests that need a version which the
// system's packages do not have.
package condaforge

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/postrider/postrider/internal/servers/downloads"
)

// Install returns a folder with the packages, each named with its version, such as
// "postgresql=18.6". Their programs are in its folder bin. The first call downloads them,
// later ones find them in a cache. It needs micromamba on the PATH.
func Install(ctx context.Context, packages ...string) (string, error) {
	return downloads.Folder(ctx, strings.Join(packages, "+"), func(ctx context.Context, dir string) error {
		micromamba, err := exec.LookPath("micromamba")
		if err != nil {
			return fmt.Errorf("install %s, or micromamba, which gets it from conda-forge: %w", strings.Join(packages, " and "), err)
		}
		fmt.Fprintln(os.Stderr, "from conda-forge:", strings.Join(packages, ", "))
		args := append([]string{"create", "--yes", "--quiet", "--no-rc", "--prefix", dir, "--override-channels", "--channel", "conda-forge"}, packages...)
		return downloads.Run(ctx, "", micromamba, args...)
	})
}
