package worker

import (
	"fmt"
	"os"
	"strings"

	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/version"
)

// packageVariable has the version of the package that has started the process. It is no field of start, so that a
// package is refused before it has to understand any line but fatal.
const packageVariable = "POSTRIDER_PACKAGE_VERSION"

// checkRelease refuses a package of another release, because the protocol can change with each one.
func checkRelease(environ []string) error {
	own, theirs := version.Release(), "0.7.0 or earlier"
	ifScript := ". If the package is newer, a script that starts the binary must pass on " + packageVariable
	for _, variable := range environ {
		if value, ok := strings.CutPrefix(variable, packageVariable+"="); ok {
			theirs, ifScript = value, ""
		}
	}
	if theirs == own {
		return nil
	}
	return advice.Usage(
		fmt.Errorf("the package is version %s, but the binary %s is version %s, and both must be of one release", theirs, os.Args[0], own),
		fmt.Sprintf("use the package's own binary, or run `npm install ./vendor/postrider-%[1]s-*.tgz` "+
			"or `pip install ./vendor/postrider-%[1]s-*.whl` (docs/guide/install.md)", own)+ifScript)
}
