package contender

import (
	"context"
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
)

// Program returns the path of the program postrider. Call remove when it is no longer needed.
func Program(ctx context.Context) (path string, remove func(), err error) {
	if folder := os.Getenv("POSTRIDER_TEST_PROGRAMS"); folder != "" { // the tests have built it already
		return filepath.Join(folder, "postrider"), func() {}, nil
	}
	folder, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(folder) }
	if out, err := osexec.CommandContext(ctx, "go", "build", "-ldflags=-s", "-o", folder, "github.com/postrider/postrider/cmd/postrider").CombinedOutput(); err != nil {
		remove()
		return "", nil, fmt.Errorf("build postrider: %w\n%s", err, out)
	}
	return filepath.Join(folder, "postrider"), remove, nil
}

// adopt lets `postrider adopt` create its trigger on a table.
func adopt(ctx context.Context, url, table string) error {
	program, remove, err := Program(ctx)
	if err != nil {
		return err
	}
	defer remove()
	if out, err := osexec.CommandContext(ctx, program, "adopt", "--db", url, "--table", table, "--yes").CombinedOutput(); err != nil {
		return fmt.Errorf("postrider adopt: %w\n%s", err, out)
	}
	return nil
}
