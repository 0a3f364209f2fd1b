package compat

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// The released versions. Each has a folder in testdata.
const (
	first   = "3ffaded"
	second  = "d9bedd8"
	third   = "bc988bd0"
	fourth  = "986af91a"
	fifth   = "a1081b10"
	sixth   = "27ac0fd6"
	seventh = "4ca8aa51"
)

// beforeTimers is the last version without timers and capture.
const beforeTimers = fourth

var (
	versions = []string{first, second, third, fourth, fifth, sixth, seventh}
	latest   = versions[len(versions)-1]
)

// schemaVersions has the last migration of each released version, for the databases that it supports.
var schemaVersions = map[string]map[string]int{
	first:   {"postgres": 1, "sqlite": 1},
	second:  {"postgres": 5, "sqlite": 4},
	third:   {"postgres": 10, "sqlite": 7, "mysql": 1},
	fourth:  {"postgres": 11, "sqlite": 8, "mysql": 2},
	fifth:   {"postgres": 13, "sqlite": 9, "mysql": 3},
	sixth:   {"postgres": 14, "sqlite": 9, "mysql": 3},
	seventh: {"postgres": 17, "sqlite": 9, "mysql": 3},
}

var allDialects = []string{"postgres", "sqlite", "mysql"}

// dialect returns "mysql" for each mysqltest.Flavor, and other kinds of database unchanged.
func dialect(kind string) string {
	if kind == "postgres" || kind == "sqlite" {
		return kind
	}
	return "mysql"
}

// releasedTest tests one version on one kind of database: "postgres", "sqlite" or a mysqltest.Flavor.
type releasedTest func(t *testing.T, version, kind string)

// since returns oldest and the later versions that support a dialect.
func since(oldest, dialect string) []string {
	later := slices.Clone(versions[slices.Index(versions, oldest):])
	return slices.DeleteFunc(later, func(version string) bool { return schemaVersions[version][dialect] == 0 })
}

// isSince reports whether a version is oldest or a later one.
func isSince(version, oldest string) bool {
	return slices.Index(versions, version) >= slices.Index(versions, oldest)
}

// sampleEnds returns all versions at the full size. Below it, it returns the oldest, whose data goes
// through the most migrations, and the latest, which has the most features.
func sampleEnds(all []string) []string {
	if testsize.Full() {
		return all
	}
	return slices.Compact([]string{all[0], all[len(all)-1]})
}

// eachDump runs a test on the databases that the released versions wrote. See sampleEnds.
func eachDump(t *testing.T, test releasedTest) {
	t.Parallel()
	for _, dialect := range allDialects {
		for _, version := range sampleEnds(since(first, dialect)) {
			runOn(t, version, dialect, mysqltest.Each, test)
		}
	}
}

// eachSince runs a test with oldest and the later versions. See sampleEnds. Below the full size, MariaDB
// stands for MySQL.
func eachSince(t *testing.T, oldest string, test releasedTest, dialects ...string) {
	t.Parallel()
	for _, dialect := range dialects {
		for _, version := range sampleEnds(since(oldest, dialect)) {
			runOn(t, version, dialect, mysqltest.One, test)
		}
	}
}

// sampleSince is eachSince for a test of one feature. Below the full size it runs only the oldest version
// of each dialect, whose data goes through the most migrations.
func sampleSince(t *testing.T, oldest string, test releasedTest, dialects ...string) {
	t.Parallel()
	for _, dialect := range dialects {
		all := since(oldest, dialect)
		for _, version := range all[:testsize.Pick(1, len(all))] {
			runOn(t, version, dialect, mysqltest.One, test)
		}
	}
}

// only runs a test with one version.
func only(t *testing.T, version string, test releasedTest, dialects ...string) {
	t.Parallel()
	for _, dialect := range dialects {
		runOn(t, version, dialect, mysqltest.One, test)
	}
}

type flavorTest = func(*testing.T, mysqltest.Flavor)

func runOn(t *testing.T, version, dialect string, flavors func(*testing.T, flavorTest), test releasedTest) {
	t.Run(version+"/"+dialect, func(t *testing.T) {
		t.Parallel()
		if dialect != "mysql" {
			test(t, version, dialect)
			return
		}
		flavors(t, func(t *testing.T, f mysqltest.Flavor) { test(t, version, string(f)) })
	})
}
