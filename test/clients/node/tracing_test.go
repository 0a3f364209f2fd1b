package node

import (
	"runtime"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/npm"
)

// copyTraced copies app.mjs and app.cjs to two folders in $TO, each with the files that the tracer finds for it.
const copyTraced = `import { cpSync } from 'node:fs';
	import { nodeFileTrace } from '@vercel/nft';
	for (const kind of ['mjs', 'cjs']) {
		const { fileList } = await nodeFileTrace(['app.' + kind]);
		for (const file of fileList) cpSync(file, [process.env.TO, kind, file].join('/'));
	}`

// Nitro and Vercel deploy only the files that this tracer finds.
func TestAFileTracerFindsTheBinary(t *testing.T) {
	for name, files := range map[string]string{
		"in the package":            "vendor/*.tgz",
		"in the platform's package": "vendor/slim/*.tgz ./vendor/binaries/*.tgz",
	} {
		t.Run(name, func(t *testing.T) {
			to := t.TempDir()
			out := shell(t, t.TempDir(), `ln -s "$TRACER" ../node_modules
				mkdir -p vendor/slim; cp "$PACKED" vendor/slim/postrider-slim.tgz
				printf '#!/bin/sh\necho the binary runs\n' > binary
				python3 "$SCRIPT" bundle --level=0 vendor "$PLATFORM" binary
				echo {} > package.json; npm install --ignore-scripts ./`+files+`
				echo "import { binaryPath } from 'postrider'; console.log(binaryPath())" > app.mjs
				echo "console.log(require('postrider').binaryPath())" > app.cjs
				node --input-type=module -e "$COPY"
				rm -r node_modules
				for kind in mjs cjs; do binary=$(node "$TO/$kind/app.$kind"); "$binary"; done`,
				"TRACER="+npm.Modules(t, "testdata/tracer"), "PACKED="+npm.Packed(t), "COPY="+copyTraced, "TO="+to,
				"SCRIPT="+absolute(t, "../../../scripts/packages.py"), "PLATFORM="+runtime.GOOS+"/"+runtime.GOARCH)
			if strings.Count(out, "the binary runs") != 2 {
				t.Errorf("the copies printed:\n%s", out)
			}
		})
	}
}
