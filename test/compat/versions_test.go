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
	eighth  = "fa944883"
)

// beforeTimers is the last version without timers and capture.
const beforeTimers = fourth

// hasAllTables is the first version after which no migration adds a table on MySQL.
const hasAllTables = eighth

var (
	versions = []string{first, second, third, fourth, fifth, sixth, seventh, eighth}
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
	eighth:  {"postgres": 21, "sqlite": 11, "mysql": 5},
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

// anyStore returns the dialects for a test whose behaviour does not depend on the store: all in the matrix, and
// otherwise the chosen one.
func anyStore(chosen string) []string { return testsize.Sample(allDialects, chosen) }

// bothServers is anyStore for a test that needs roles.
func bothServers(chosen string) []string {
	return testsize.Sample([]string{"postgres", "mysql"}, chosen)
}

// ends returns the oldest version, whose data goes through the most migrations, and the newest, which has the most
// features. In the matrix it returns all.
func ends(all []string) []string {
	return testsize.Sample(all, slices.Compact([]string{all[0], all[len(all)-1]})...)
}

// outdated returns the versions whose tables lack a migration of today.
func outdated(t *testing.T, dialect string) []string {
	return slices.DeleteFunc(since(first, dialect), func(version string) bool { return isCurrent(t, version, dialect) })
}

// eachSince runs a test with the ends of oldest and the later versions.
func eachSince(t *testing.T, oldest string, test releasedTest, dialects ...string) {
	each(t, func(dialect string) []string { return ends(since(oldest, dialect)) }, test, dialects...)
}

// sampleSince is eachSince for a test of one feature. Outside the matrix it runs only the oldest version.
func sampleSince(t *testing.T, oldest string, test releasedTest, dialects ...string) {
	each(t, func(dialect string) []string {
		all := since(oldest, dialect)
		return testsize.Sample(all, all[0])
	}, test, dialects...)
}

// latestSince is eachSince for data that the releases have stored alike. Outside the matrix it runs only the latest.
func latestSince(t *testing.T, oldest string, test releasedTest, dialects ...string) {
	each(t, func(dialect string) []string { return testsize.Sample(since(oldest, dialect), latest) }, test, dialects...)
}

// only runs a test with one version.
func only(t *testing.T, version string, test releasedTest, dialects ...string) {
	each(t, func(string) []string { return []string{version} }, test, dialects...)
}

// lastOutdated runs a test with the newest version whose tables lack a migration.
func lastOutdated(t *testing.T, test releasedTest, dialects ...string) {
	each(t, func(dialect string) []string {
		all := outdated(t, dialect)
		return all[len(all)-1:]
	}, test, dialects...)
}

// each runs a test with some versions of each dialect. Outside the matrix, MariaDB stands for MySQL.
func each(t *testing.T, versionsOf func(dialect string) []string, test releasedTest, dialects ...string) {
	t.Parallel()
	for _, dialect := range dialects {
		for _, version := range versionsOf(dialect) {
			t.Run(version+"/"+dialect, func(t *testing.T) {
				t.Parallel()
				if dialect != "mysql" {
					test(t, version, dialect)
					return
				}
				mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) { test(t, version, string(f)) })
			})
		}
	}
}
