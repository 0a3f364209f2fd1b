// Package maven gets Java libraries from Maven Central for tests. It needs Maven and Java.
package maven

import (
	"context"
	"os"
	"path/filepath"

	"github.com/postrider/postrider/internal/servers/downloads"
)

// Copy creates a folder with a pom.xml and the jars of all its dependencies, including indirect
// ones. The file must name the version of maven-dependency-plugin. internal/servers/downloads keeps such
// folders for later runs.
func Copy(ctx context.Context, pom []byte, dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644); err != nil {
		return err
	}
	return downloads.Run(ctx, dir, "mvn", "--batch-mode", "--quiet", "dependency:copy-dependencies", "-DoutputDirectory="+dir)
}
