package main

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestFairness(t *testing.T) {
	testsize.Slow(t)
	cases, want := "tenant", []string{"contender neighbour", "postrider none", "postrider tenant", "river none", "river tenant"}
	if testsize.Full() {
		cases += ",replay,snapshot"
		want = append(slices.Insert(want, 3, "postrider replay"),
			"postrider on mariadb none", "postrider on mariadb snapshot", "postrider on mysql8 none", "postrider on mysql8 snapshot")
	}
	var got []string
	for _, row := range document(t, "fairness", "--cases", cases, "--n", "400", "--span", "100ms")["Fairness"] {
		got = append(got, row[0]+" "+row[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
}
