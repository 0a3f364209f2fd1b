// Package testsize is the one setting that decides how much the tests do.
//
// POSTRIDER_TEST_SIZE has four levels, and each does all that the one before it does:
//
//	unset   `make test` and a plain `go test`: slow tests are left out
//	short   `make test-all`: every behaviour, on a sample of the databases, drivers and languages
//	matrix  `make matrix`: on all of them
//	full    `make soak`: with many rounds, seeds and rows, and long loads
//
// A test that uses a random seed logs it. Set POSTRIDER_TEST_SEED to run the test again with that seed.
package testsize

import (
	"flag"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// These environment variables control the tests.
const (
	EnvSize   = "POSTRIDER_TEST_SIZE"   // "matrix" or "full"; any other value means short
	EnvSeed   = "POSTRIDER_TEST_SEED"   // the seed that a failed test logged: a signed 64-bit integer in decimal
	EnvCommit = "POSTRIDER_TEST_COMMIT" // the commit from which all seeds follow; unset, they are random
)

// Quick reports whether the tests run in the first tier, which needs nothing but Go.
func Quick() bool { return os.Getenv(EnvSize) == "" }

// Slow skips the test in the first tier, unless -run selects the tests. Call it first in a test
// that takes more than about two seconds, or needs more than Go and PostgreSQL.
func Slow(t testing.TB) {
	t.Helper()
	if Quick() && flag.Lookup("test.run").Value.String() == "" {
		t.Skip("too slow for the first tier: run `make test-all`")
	}
}

// These are the reasons that Matrix and Soak give, and the only ones for which CI may skip a test.
const (
	MatrixOnly = "another variant runs in CI: run `make matrix`"
	SoakOnly   = "too slow for CI: run `make soak`"
)

// Wide reports whether a test runs on every database, driver, language and release, and not on a sample.
func Wide() bool { return Full() || os.Getenv(EnvSize) == "matrix" }

// Matrix skips the test unless Wide is true. Call it first in a test that repeats another on a different
// database, driver, language or release, and name that other test beside the call.
func Matrix(t testing.TB) {
	t.Helper()
	if !Wide() {
		t.Skip(MatrixOnly)
	}
}

// Sample returns all if Wide is true, and otherwise only the chosen ones.
func Sample[T any](all []T, chosen ...T) []T {
	if Wide() {
		return all
	}
	return chosen
}

// PickWide is like Pick, but for a number of databases, drivers or the like: it returns all if Wide is true.
func PickWide(sample, all int) int {
	if Wide() {
		return all
	}
	return sample
}

// OneOf returns all if Wide is true, and otherwise the one that the name selects. Pass the test's name: then the tests
// are spread over the choices, and each gets the same one in every run and commit.
func OneOf[T any](name string, all ...T) []T {
	return Sample(all, all[Rand(0, name).IntN(len(all))])
}

// Soak skips the test below full size. Call it first in a long load, or another expensive test whose
// behaviour a cheaper test covers in CI.
func Soak(t testing.TB) {
	t.Helper()
	if !Full() {
		t.Skip(SoakOnly)
	}
}

// Full reports whether POSTRIDER_TEST_SIZE=full is set.
func Full() bool { return os.Getenv(EnvSize) == "full" }

// Pick returns full if Full is true, and short otherwise.
func Pick(short, full int) int {
	if Full() {
		return full
	}
	return short
}

// Seed returns the seed for a test's random choices. It logs the seed and how to use it again.
//
// The seed is the value of POSTRIDER_TEST_SEED, which must be an integer. Without it, the seed
// follows from POSTRIDER_TEST_COMMIT and the test's name. Without either, it is random.
func Seed(t testing.TB) int64 {
	t.Helper()
	seed := int64(rand.Uint64() >> 1)
	if commit := os.Getenv(EnvCommit); commit != "" {
		seed = Rand(0, commit+t.Name()).Int64()
	}
	if text := os.Getenv(EnvSeed); text != "" {
		given, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			t.Fatalf("%s=%q is no integer", EnvSeed, text)
		}
		seed = given
	}
	t.Logf("seed %d; again with %s=%d", seed, EnvSeed, seed)
	return seed
}

// Rand returns a source of random numbers for one purpose of a test. Each purpose gets an
// independent stream from the same seed. So a new draw for one purpose does not change the
// numbers of the others. The source is not safe for concurrent use.
func Rand(seed int64, purpose string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(purpose))
	return rand.New(rand.NewPCG(uint64(seed), h.Sum64()))
}
