// Package version says which build of Postrider runs.
package version

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// Linked has the values that the linker has set in the command. Only program.Main changes it.
var Linked struct{ Version, Commit, Date string }

const module = "github.com/postrider/postrider"

// source is the version of this source tree. Builds without a tag report it.
const source = "v0.9.0"

// Release returns the version of the source as the Node.js and Python packages write it, such as 1.2.3. It is the same
// however the binary was built.
func Release() string { return strings.TrimPrefix(source, "v") }

// tagOf returns a module version, unless the go command made it up: https://go.dev/ref/mod#pseudo-versions.
func tagOf(version string) string {
	if regexp.MustCompile(`^\(devel\)$|\d{14}-[0-9a-f]{12}`).MatchString(version) {
		return ""
	}
	return version
}

// Describe returns the version and what is known about the build.
func Describe() string {
	v, c, d := Build()
	text := v
	if c != "" {
		text += " commit " + c
	}
	if d != "" {
		text += " of " + d
	}
	return fmt.Sprintf("%s (%s %s/%s)", text, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Build returns the values set by the linker, or else those that the go command has
// recorded.
func Build() (v, c, d string) {
	v, c, d = Linked.Version, Linked.Commit, Linked.Date
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return cmp.Or(v, source), c, d
	}
	for _, dependency := range info.Deps {
		if dependency.Path == module { // the other records describe the program that embeds us
			return cmp.Or(v, strings.TrimPrefix(dependency.Version, "(devel)"), source), c, d
		}
	}
	modified := false
	var revision, time string
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			revision = s.Value
		case "vcs.time":
			time = s.Value
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	if modified {
		revision += "+changes"
	}
	return cmp.Or(v, tagOf(info.Main.Version), source), cmp.Or(c, revision), cmp.Or(d, time)
}
