package npm

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
)

// client is the folder of the package postrider, seen from a suite such as test/clients/node.
const client = "../../../clients/node"

// Modules returns a folder node_modules with what the lock file in from names. All tests share it
// in a cache, so do not change it.
func Modules(t testing.TB, from string) string {
	t.Helper()
	modules, err := InstallModules(t.Context(), from)
	check(t, err)
	return modules
}

// InstallModules is Modules for programs that are no tests.
func InstallModules(ctx context.Context, from string) (string, error) {
	dir, err := cached(ctx, "npm", from, []string{"package.json", "package-lock.json"}, func(ctx context.Context, dir string) error {
		return installer.Run(ctx, dir, "npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--no-update-notifier", "--ignore-scripts")
	})
	return filepath.Join(dir, "node_modules"), err
}

// Packed returns the path of the file that `npm pack` makes of clients/node. The build checks the
// types. Call it from a suite two levels below test/.
func Packed(t testing.TB) string {
	t.Helper()
	return packed(t, client)
}

func packed(t testing.TB, client string) string {
	t.Helper()
	modules := Modules(t, client)
	dir, err := cached(t.Context(), "npm-postrider", client, []string{"*.json", "build.js", "README.md", "LICENSE", "src/*"}, func(ctx context.Context, dir string) error {
		if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
			return err
		}
		return installer.Run(ctx, dir, "npm", "pack", "--no-update-notifier")
	})
	check(t, err)
	files, _ := filepath.Glob(filepath.Join(dir, "postrider-*.tgz"))
	if len(files) != 1 {
		t.Fatalf("npm pack has made %v in %s", files, dir)
	}
	return files[0]
}

// Project copies the program in from into a temporary folder. There it can import the built package
// postrider, and what its lock file names. That file must not name postrider.
func Project(t testing.TB, from string) string {
	t.Helper()
	return ProjectWith(t, from, client)
}

// ProjectWith is like Project, but builds the package postrider from the folder client.
func ProjectWith(t testing.TB, from, client string) string {
	t.Helper()
	// Node looks for packages in the folders above, too.
	above := t.TempDir()
	dir := filepath.Join(above, "project")
	unpacked := filepath.Join(dir, "node_modules", "postrider")
	files, err := read(from, "*.*js*")
	check(t, err)
	check(t, write(dir, files))
	check(t, os.Symlink(Modules(t, from), filepath.Join(above, "node_modules")))
	check(t, os.MkdirAll(unpacked, 0o755))
	check(t, installer.Run(t.Context(), unpacked, "tar", "-xzf", packed(t, client), "--strip-components=1"))
	return dir
}

// cached returns a folder of the cache, in which build has run on a copy of the files.
func cached(ctx context.Context, name, from string, patterns []string, build func(ctx context.Context, dir string) error) (string, error) {
	files, err := read(from, patterns...)
	if err != nil {
		return "", err
	}
	var all [][]byte
	for _, f := range files {
		all = append(all, []byte(f.name), f.text)
	}
	dir, err := installer.Cached(ctx, installer.CacheName(name, all...), func(ctx context.Context, dir string) error {
		if err := write(dir, files); err != nil {
			return err
		}
		return build(ctx, dir)
	})
	if err != nil {
		return "", fmt.Errorf("%s (needs Node.js 26 with npm): %w", from, err)
	}
	return dir, nil
}

type file struct {
	name string
	text []byte
}

func read(from string, patterns ...string) (files []file, err error) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(filepath.Join(from, pattern))
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			name, _ := filepath.Rel(from, path)
			files = append(files, file{name, text})
		}
	}
	return files, nil
}

func write(dir string, files []file) error {
	for _, f := range files {
		path := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
