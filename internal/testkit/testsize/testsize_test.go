package testsize

import (
	"flag"
	"fmt"
	"slices"
	"testing"
)

type skipper struct {
	testing.TB
	skipped bool
}

func (s *skipper) Skip(...any) { s.skipped = true }

func TestSlowTestsRunWithASizeOrByName(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for _, c := range []struct {
		size, run string
		skipped   bool
	}{{"", "", true}, {"", "TestStop", false}, {"short", "", false}, {"full", "", false}} {
		t.Setenv(EnvSize, c.size)
		if err := run.Set(c.run); err != nil {
			t.Fatal(err)
		}
		s := &skipper{TB: t}
		if Slow(s); s.skipped != c.skipped {
			t.Errorf("size %q, -run %q: skipped is %t", c.size, c.run, s.skipped)
		}
	}
}

func TestSoakTestsRunOnlyAtFullSize(t *testing.T) {
	for size, skipped := range map[string]bool{"": true, "short": true, "matrix": true, "full": false} {
		t.Setenv(EnvSize, size)
		s := &skipper{TB: t}
		if Soak(s); s.skipped != skipped {
			t.Errorf("size %q: skipped is %t", size, s.skipped)
		}
	}
}

func TestTheWholeMatrixRunsInMatrixAndSoak(t *testing.T) {
	all := []string{"postgres", "sqlite"}
	for size, want := range map[string][]string{"": all[1:], "short": all[1:], "matrix": all, "full": all} {
		t.Setenv(EnvSize, size)
		if got := Sample(all, "sqlite"); !slices.Equal(got, want) {
			t.Errorf("size %q: the sample is %q", size, got)
		}
		if got := PickWide(1, len(all)); got != len(want) {
			t.Errorf("size %q: PickWide gives %d", size, got)
		}
		s := &skipper{TB: t}
		if Matrix(s); s.skipped != (len(want) < len(all)) {
			t.Errorf("size %q: skipped is %t", size, s.skipped)
		}
	}
}

func TestOneOfSpreadsTestsByTheirNamesAlone(t *testing.T) {
	t.Setenv(EnvSize, "short")
	counts := map[int]int{}
	for i := range 60 {
		name := fmt.Sprint("Test", i)
		t.Setenv(EnvCommit, "a1081b10")
		got := OneOf(name, 1, 2, 3)
		t.Setenv(EnvCommit, "fa944883")
		if again := OneOf(name, 1, 2, 3); len(got) != 1 || !slices.Equal(got, again) {
			t.Fatalf("%s gets %v, and in another commit %v", name, got, again)
		}
		counts[got[0]]++
	}
	if min(counts[1], counts[2], counts[3]) < 10 {
		t.Errorf("the choices have these numbers of tests: %v", counts)
	}
	t.Setenv(EnvSize, "matrix")
	if got := OneOf("Test", 1, 2, 3); len(got) != 3 {
		t.Errorf("the whole matrix has only %v", got)
	}
}

func TestPickFollowsTheEnvironment(t *testing.T) {
	for value, want := range map[string]int{"": 3, "short": 3, "matrix": 3, "full": 3000, "FULL": 3} {
		t.Setenv(EnvSize, value)
		if got := Pick(3, 3000); got != want {
			t.Errorf("%s=%q: %d, want %d", EnvSize, value, got, want)
		}
	}
}

func TestSeedIsRandomOrTheGivenOne(t *testing.T) {
	t.Setenv(EnvSeed, "")
	t.Setenv(EnvCommit, "")
	if a, b := Seed(t), Seed(t); a == b {
		t.Errorf("two random seeds are both %d", a)
	}
	t.Setenv(EnvCommit, "a1081b10")
	t.Setenv(EnvSeed, "-42")
	if got := Seed(t); got != -42 {
		t.Errorf("got seed %d, want the given one", got)
	}
}

func TestSeedFollowsFromTheCommitAndTheTest(t *testing.T) {
	t.Setenv(EnvSeed, "")
	t.Setenv(EnvCommit, "a1081b10")
	first := Seed(t)
	if again := Seed(t); again != first {
		t.Errorf("one commit has the seeds %d and %d", first, again)
	}
	t.Run("another test", func(t *testing.T) {
		if Seed(t) == first {
			t.Error("two tests share a seed")
		}
	})
	t.Setenv(EnvCommit, "986af91a")
	if Seed(t) == first {
		t.Error("two commits share a seed")
	}
}

func TestRandReplaysEachPurpose(t *testing.T) {
	if Rand(7, "writers").Uint64() != Rand(7, "writers").Uint64() {
		t.Error("the same seed and purpose gave different numbers")
	}
	if Rand(7, "writers").Uint64() == Rand(7, "kills").Uint64() {
		t.Error("two purposes share their numbers")
	}
	if Rand(7, "writers").Uint64() == Rand(8, "writers").Uint64() {
		t.Error("two seeds share their numbers")
	}
}
