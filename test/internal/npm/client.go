package npm

import (
	"context"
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
	dir := cached(t, "npm", from, []string{"package.json", "package-lock.json"}, func(ctx context.Context, dir string) error {
		return installer.Run(ctx, dir, "npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--no-update-notifier", "--ignore-scripts")
	})
	return filepath.Join(dir, "node_modules")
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
	dir := cached(t, "npm-postrider", client, []string{"*.json", "build.js", "README.md", "LICENSE", "src/*"}, func(ctx context.Context, dir string) error {
		if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
			return err
		}
		return installer.Run(ctx, dir, "npm", "pack", "--no-update-notifier")
	})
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
	write(t, dir, read(t, from, "*.*js*"))
	if err := os.Symlink(Modules(t, from), filepath.Join(above, "node_modules")); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(unpacked, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := installer.Run(t.Context(), unpacked, "tar", "-xzf", packed(t, client), "--strip-components=1"); err != nil {
		t.Fatal(err)
	}
	return dir
}

// cached returns a folder of the cache, in which build has run on a copy of the files.
func cached(t testing.TB, name, from string, patterns []string, build func(ctx context.Context, dir string) error) string {
	t.Helper()
	files := read(t, from, patterns...)
	var all [][]byte
	for _, f := range files {
		all = append(all, []byte(f.name), f.text)
	}
	dir, err := installer.Cached(t.Context(), installer.CacheName(name, all...), func(ctx context.Context, dir string) error {
		write(t, dir, files)
		return build(ctx, dir)
	})
	if err != nil {
		t.Fatalf("%s (needs Node.js 26 with npm): %v", from, err)
	}
	return dir
}

type file struct {
	name string
	text []byte
}

func read(t testing.TB, from string, patterns ...string) (files []file) {
	t.Helper()
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(filepath.Join(from, pattern))
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			name, _ := filepath.Rel(from, path)
			files = append(files, file{name, text})
		}
	}
	return files
}

func write(t testing.TB, dir string, files []file) {
	t.Helper()
	for _, f := range files {
		path := filepath.Join(dir, f.name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = os.WriteFile(path, f.text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
