//go:build unix

package contract

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// each runs a scenario for two variants of a scope, and in the whole matrix for all.
func each(t *testing.T, s scope, scenario func(*testing.T, variant)) {
	runVariants(t, choose(t, s, sample), scenario)
}

// inEachLanguage is like each, but its sample has all languages. It is for scenarios that test each one's driver.
func inEachLanguage(t *testing.T, s scope, scenario func(*testing.T, variant)) {
	runVariants(t, choose(t, s, onePerLanguage), scenario)
}

// eachAndUnsampled is like each, but adds the variants that are in no scenario's sample.
func eachAndUnsampled(t *testing.T, s scope, scenario func(*testing.T, variant)) {
	chosen := choose(t, s, sample)
	for _, v := range s.variants() {
		if !sampled[v] {
			chosen = append(chosen, v)
		}
	}
	runVariants(t, chosen, scenario)
}

// sampled has the variants that any scenario has chosen. It is complete when t.Parallel returns.
var sampled = map[variant]bool{}

// choose returns the variants to run, once all scenarios have chosen theirs.
func choose(t *testing.T, s scope, pick func(variants []variant, scenario string) []variant) []variant {
	testsize.Slow(t)
	for _, e := range s.exceptions {
		t.Logf("not for %v: %s", e.leftOut, e.reason)
	}
	chosen := s.variants()
	if runsSample() {
		chosen = pick(chosen, t.Name())
	}
	for _, v := range chosen {
		sampled[v] = true
	}
	t.Parallel()
	return chosen
}

func runsSample() bool {
	selectsSubtests := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	return !testsize.Wide() && !selectsSubtests
}

// shuffled returns the variants in an order that depends only on the scenario's name.
func shuffled(variants []variant, scenario string) []variant {
	variants = slices.Clone(variants)
	testsize.Rand(0, scenario).Shuffle(len(variants), func(i, j int) {
		variants[i], variants[j] = variants[j], variants[i]
	})
	return variants
}

// sample returns two of the variants that share as little code as possible.
func sample(variants []variant, scenario string) []variant {
	if len(variants) <= 2 {
		return variants
	}
	variants = shuffled(variants, scenario)
	first := variants[0]
	return []variant{first, slices.MaxFunc(variants[1:], func(a, b variant) int { return first.distance(a) - first.distance(b) })}
}

// distance counts the differences of two variants. Python's three workers share a package, and the kinds with a
// transaction share much of their way.
func (v variant) distance(o variant) (n int) {
	for _, differs := range []bool{
		v.lang != o.lang, v.lang.runtime() != o.lang.runtime(),
		v.kind != o.kind, v.kind.hasTransaction() != o.kind.hasTransaction(),
	} {
		if differs {
			n++
		}
	}
	return n
}

// onePerLanguage returns a variant of each language.
func onePerLanguage(variants []variant, scenario string) (chosen []variant) {
	for _, v := range shuffled(variants, scenario) {
		if !slices.ContainsFunc(chosen, v.lang.selects) {
			chosen = append(chosen, v)
		}
	}
	return chosen
}

// started has the variants and drivers with which a worker has started, as keys.
var started sync.Map

// driver is the library with which a language reaches a database.
type driver struct {
	lang language
	name string // of the database, or of the language's second driver for PostgreSQL
}

func recordStart(v variant, db *database, d description) {
	name := "postgres"
	switch {
	case db.isMySQL():
		name = "mysql"
	case db.isSQLite():
		name = "sqlite"
	case d.Psycopg2:
		name = "psycopg2"
	case d.SQL && v.lang == golang:
		name = "database/sql"
	}
	started.Store(v, true)
	started.Store(driver{v.lang, name}, true)
}

// checkSamples returns an error if a run of all scenarios has left out a variant or a driver.
func checkSamples() error {
	isSet := func(name string) bool { return flag.Lookup(name).Value.String() != "" }
	if testsize.Quick() || slices.ContainsFunc([]string{"test.run", "test.skip", "test.list"}, isSet) {
		return nil
	}
	wanted := []any{driver{golang, "sqlite"}, driver{django, "sqlite"}, driver{golang, "database/sql"}, driver{threads, "psycopg2"}}
	for _, lang := range everyLanguage {
		wanted = append(wanted, driver{lang, "postgres"}, driver{lang, "mysql"})
	}
	for _, v := range everyVariant.variants() {
		wanted = append(wanted, v)
	}
	missing := slices.DeleteFunc(wanted, func(key any) bool { _, ok := started.Load(key); return ok })
	if len(missing) > 0 {
		return fmt.Errorf("no scenario has run with %v: add them to a sample", missing)
	}
	return nil
}

func TestASampleHasTwoVariantsThatDifferInAllWays(t *testing.T) {
	for i := range 100 {
		two := sample(everyVariant.variants(), fmt.Sprint("scenario ", i))
		if len(two) != 2 {
			t.Fatalf("the sample is %v", two)
		}
		a, b := two[0], two[1]
		if a.lang.runtime() == b.lang.runtime() || a.kind.hasTransaction() == b.kind.hasTransaction() {
			t.Errorf("%v and %v are alike", a, b)
		}
	}
}
