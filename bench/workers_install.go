package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/installer"
)

// withWorkers calls use with a temporary directory that has the workers, and the path of a build of postrider.
func withWorkers(ctx context.Context, use func(dir, binary string) error) error {
	binary, remove, err := contender.Program(ctx)
	if err != nil {
		return err
	}
	defer remove()
	dir, err := install(ctx, "workers", installWorkers)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return use(dir, binary)
}

const npmInstall = "npm install --ignore-scripts --prefer-offline --no-audit --no-update-notifier"

// installWorkers installs the pinned dependencies of bench/workers, and this checkout's packages.
const installWorkers = `python3 "$0/scripts/packages.py" slim .
	` + npmInstall + ` ./slim/*.tgz
	python3 -m venv venv
	venv/bin/pip install --disable-pip-version-check --no-deps -r requirements.txt ./slim/*.whl`

// install copies a folder of bench to a temporary directory, which the caller removes. It runs the
// script there, with the checkout's path as $0.
func install(ctx context.Context, folder, script string) (dir string, err error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/postrider/postrider").Output()
	if err != nil {
		return "", fmt.Errorf("find the checkout: %w", err)
	}
	root := strings.TrimSpace(string(out))
	if dir, err = os.MkdirTemp("", "bench-"+folder+"-"); err != nil {
		return "", err
	}
	if err = os.CopyFS(dir, os.DirFS(filepath.Join(root, "bench", folder))); err == nil {
		err = installer.Run(ctx, dir, "sh", "-ec", script, root)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}
