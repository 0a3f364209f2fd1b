// Package npm installs programs in JavaScript for tests.
package npm

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
)

// Install copies a program into a temporary folder, and installs what its lock file names.
func Install(t testing.TB, from string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	files, err := filepath.Glob(filepath.Join(from, "*.js*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, filepath.Base(file)), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := installer.Run(t.Context(), dir, "npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts"); err != nil {
		t.Fatalf("npm ci (needs Node.js 26): %v", err)
	}
	return dir
}
