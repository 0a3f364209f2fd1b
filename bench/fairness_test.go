package main

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestFairness(t *testing.T) {
	testsize.Soak(t)
	want := []string{"contender neighbour", "postrider none", "postrider tenant", "postrider resharded-tenant", "postrider replay", "postrider denied-in-outage",
		"postrider none", "postrider refused-tenant", "postrider none", "postrider many-keys", "river none", "river tenant",
		"postrider on mariadb none", "postrider on mariadb snapshot", "postrider on mysql8 none", "postrider on mysql8 snapshot"}
	var got []string
	for _, row := range document(t, "fairness", "--cases", "tenant,resharded-tenant,replay,denied-in-outage,refused-tenant,many-keys,snapshot", "--n", "400", "--span", "100ms")["Fairness"] {
		got = append(got, row[0]+" "+row[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
}
