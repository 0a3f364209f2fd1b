package installer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/servers/reserve"
)

// installTimeout bounds an installation.
const installTimeout = 10 * time.Minute

// Debian returns what look finds. On Debian, as root, the packages that have it are
// installed where it is missing.
func Debian(ctx context.Context, look func() string, packages ...string) (string, error) {
	names := strings.Join(packages, " ")
	if path := look(); path != "" {
		return path, nil
	}
	if !MayUseApt() {
		return "", fmt.Errorf("install %[1]s (Debian: apt-get install %[1]s)", names)
	}
	lock, err := LockApt(ctx)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if path := look(); path != "" {
		return path, nil // installed by somebody else meanwhile
	}
	fmt.Fprintln(os.Stderr, "missing: apt-get install "+names)
	if err := AptInstall(ctx, packages...); err != nil {
		return "", err
	}
	if path := look(); path != "" {
		return path, nil
	}
	return "", errors.New("Debian's packages (" + names + ") did not bring it")
}

// MayUseApt reports whether this process runs as root on Debian.
func MayUseApt() bool {
	_, err := os.Stat("/etc/debian_version")
	return err == nil && os.Geteuid() == 0
}

// LockApt waits until nothing else of this project installs packages. Close the file to unlock.
func LockApt(ctx context.Context) (*os.File, error) {
	return reserve.WaitForFile(ctx, "/var/lock/postrider-install.lock")
}

// AptInstall installs Debian's packages. The caller holds the LockApt.
func AptInstall(ctx context.Context, packages ...string) error {
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	install := append([]string{"-q", "-y", "--no-install-recommends", "install"}, packages...)
	// One run of the tests installs many packages, and needs new lists at most once.
	if aptGet(ctx, install...) == nil {
		return nil
	}
	_ = aptGet(ctx, "-q", "update") // the next error says more
	return aptGet(ctx, install...)
}

func aptGet(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "apt-get", append([]string{"-o", "DPkg::Lock::Timeout=300"}, args...)...)
	// A daemon that the package would start is none of ours.
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "RUNLEVEL=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("apt-get %v: %w: %s", args, err, bytes.TrimSpace(out[max(0, len(out)-2048):]))
	}
	return nil
}
