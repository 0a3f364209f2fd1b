package tools

import (
	"context"
	_ "embed"

	"github.com/postrider/postrider/internal/servers/installer"
)

//go:embed spring-pom.xml
var springPOM []byte

// Spring returns a folder with the jars that the manual's recipes for Java need. It needs Maven.
func Spring(ctx context.Context) (string, error) {
	return installer.Cached(ctx, installer.CacheName("spring", springPOM), func(ctx context.Context, dir string) error {
		return installer.Maven(ctx, springPOM, dir)
	})
}
