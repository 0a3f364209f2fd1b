//go:build unix

package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// A worker that had started would have a route, a member and a record in the inbox.
const tracesOfAWorker = "SELECT (SELECT count(*) FROM @cursor) + (SELECT count(*) FROM @member) + (SELECT count(*) FROM @inbox)"

// packagesWithBinary returns a folder with the packages for this platform. A script stands in for their binary.
func packagesWithBinary(t *testing.T) string {
	p := slimPackages(t)
	p.write("binary", fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\"\n", programs.Path(programs.Postrider)))
	p.run(true, ".whl", "python3", must(filepath.Abs(root+"/scripts/packages.py")), "bundle", ".", ownPlatform, "binary")
	return p.dir
}

func TestPackageRefusesTheBinaryOfAnotherRelease(t *testing.T) {
	slow(t)
	released, packages := programs.Released(t, programs.LatestRelease), packagesWithBinary(t)
	_, releasedVersion, _ := programs.Run(t, programs.Environment(t), released, "version")

	// The project has the slim package, and the released binary on its PATH.
	refusesUntilAdviceIsFollowed := func(t *testing.T, p project, program string) {
		d := postgres(t)
		d.enqueue(order("4711", "{}"))
		p = p.with("DATABASE_URL=" + d.url)
		withOldBinary := `PATH="$PWD/old:$PATH" ` + program
		version := strings.TrimPrefix(strings.Fields(releasedVersion)[1], "v")

		// First the binary refuses the package. Then it is told its own version, so that the package must refuse it.
		var rest string
		for i, variable := range []string{"", "POSTRIDER_PACKAGE_VERSION=" + version} {
			p.write("old/postrider", fmt.Sprintf("#!/bin/sh\necho started >> starts\n%s exec '%s' \"$@\"\n", variable, released))
			output := p.run(false, "both must be of one release", "sh", "-c", withOldBinary)
			binary := []string{released, p.file("old/postrider")}[i]
			want := fmt.Sprintf("the package is version %s, but the binary %s is version %s", programs.Release(t), binary, version)
			var found bool
			if _, rest, found = strings.Cut(output, want); !found {
				t.Fatalf("want %q in:\n%s", want, output)
			}
			if starts := string(must(os.ReadFile(p.file("starts")))); starts != strings.Repeat("started\n", i+1) {
				t.Errorf("the binary must start once in each run, got %q", starts)
			}
			d.await(0, tracesOfAWorker)
			must(d.Exec("DROP TABLE invoices"))
		}

		p.sh("", strings.Split(rest, "`")[1])
		p.sh("4711", withOldBinary)
	}
	t.Run("npm", func(t *testing.T) {
		p := nodeProject(t).with("PACKAGES=" + packages)
		p.sh("", `mkdir vendor; cp "$PACKAGES"/*.tgz "$PACKAGES"/slim/*.tgz vendor; npm install ./vendor/*-slim.tgz`)
		refusesUntilAdviceIsFollowed(t, p, "node first.mjs")
	})
	t.Run("wheel", func(t *testing.T) {
		p := pythonProject(t).with("PACKAGES=" + packages)
		p.sh("", `mkdir vendor; cp "$PACKAGES"/*.whl vendor; uv pip install "$PACKAGES"/slim/*.whl`)
		pyclient.ShareLibraries(t, p.file(".venv"))
		p.write("first.py", string(must(os.ReadFile("testdata/first.py"))))
		refusesUntilAdviceIsFollowed(t, p, "python first.py")
	})
}

func TestBinaryRefusesThePackageOfAnotherRelease(t *testing.T) {
	slow(t)
	d, own := postgres(t), programs.Release(t)
	d.enqueue(order("a", "1"))
	for theirs, variables := range map[string][]string{"0.7.0 or earlier": nil, "99.0.0": {"POSTRIDER_PACKAGE_VERSION=99.0.0"}} {
		c := launch(t, variables)
		// This is the line of 0.7.0. Its packages raise a fatal that is not retryable, also before hello.
		c.send(object{"type": "start", "protocol": 1, "database_url": d.url, "name": "billing", "topics": []string{"orders"}})
		l := c.expect("fatal")
		for _, want := range []string{
			fmt.Sprintf("the package is version %s, but the binary %s is version %s,", theirs, c.cmd.Path, own),
			"`npm install ./vendor/postrider-" + own + "-*.tgz`", "`pip install ./vendor/postrider-" + own + "-*.whl`",
		} {
			if !strings.Contains(l.Error, want) {
				t.Errorf("want %q in: %s", want, l.Error)
			}
		}
		if l.Retryable || c.exit() != 2 {
			t.Errorf("%s: got %+v and exit code %d, want a final error and 2", theirs, l, c.exit())
		}
	}
	d.await(0, tracesOfAWorker)
}
