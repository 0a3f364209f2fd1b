//go:build unix

package scripts

import (
	"regexp"
	"strings"
	"testing"
)

// The go command compiles a package again, and all that import it, if its flags differ. So they must not depend
// on how a command reaches the package.
func TestAPackageHasTheSameFlagsInEveryCommand(t *testing.T) {
	// With -n -a, the go command prints how it would compile every package, and compiles none. A build ID sums up
	// a package's source, flags and imports.
	buildIDs := func(command string) map[string]string {
		printed := strings.Join(withParts(t, "unset GOFLAGS; source scripts/go-env.sh; "+command+" 2>&1"), " ")
		ids := map[string]string{}
		for _, m := range regexp.MustCompile(`/compile .*? -p (\S+) .*?-buildid (\S+)`).FindAllStringSubmatch(printed, -1) {
			ids[m[1]] = m[2]
		}
		return ids
	}
	// Only the tests of relay import these two. The second command names them.
	byTests := buildIDs("go test -n -a -vet=off ./relay")
	byName := buildIDs("go build -n -a testing/synctest pgregory.net/rapid")
	if byName["testing/synctest"] == "" || byName["pgregory.net/rapid"] == "" {
		t.Fatalf("the go command would compile only %v", byName)
	}
	for name, id := range byName {
		if byTests[name] != id {
			t.Errorf("%s has the build ID %q in go test, and %q in go build", name, byTests[name], id)
		}
	}
}
