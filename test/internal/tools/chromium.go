package tools

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	"github.com/postrider/postrider/internal/servers/installer"
)

// chromiumVariable names the browser to use, for machines where it is not found.
const chromiumVariable = "POSTRIDER_TEST_CHROMIUM"

// debianShell is the program itself. The one in PATH is a script that starts it as a child, and that
// child would outlive tests that are killed.
const debianShell = "/usr/lib/chromium/chromium-headless-shell"

// Chromium returns the path of a Chromium or Chrome. It prefers the headless shell. That draws
// no windows around the pages, so the tests need a fifth less time. On Debian, as root, the
// shell is installed where it is missing.
func Chromium(ctx context.Context) (string, error) {
	if path := os.Getenv(chromiumVariable); path != "" {
		return exec.LookPath(path)
	}
	shell := func() string { return firstProgram(debianShell, "chromium-headless-shell", "chrome-headless-shell") }
	path, err := installer.Debian(ctx, shell, "chromium-headless-shell", "fonts-liberation")
	if err != nil {
		path = firstProgram("chromium", "chromium-browser", "google-chrome", "google-chrome-stable",
			"/Applications/Google Chrome.app/Contents/MacOS/Google Chrome", "/Applications/Chromium.app/Contents/MacOS/Chromium")
	}
	if path == "" {
		return "", fmt.Errorf("no browser: %w, or name a Chromium or Chrome in %s", err, chromiumVariable)
	}
	return path, nil
}
