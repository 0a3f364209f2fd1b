package version

import (
	"os"
	"strings"
	"testing"
)

func TestUntaggedBuildAndChartHaveTheSourceVersion(t *testing.T) {
	if got, _, _ := Build(); got != source {
		t.Errorf("version %s, want %s", got, source)
	}
	chart, err := os.ReadFile("../../../deploy/helm/postrider/Chart.yaml")
	if want := "\nversion: " + source[1:] + "\nappVersion: " + source + "\n"; err != nil || !strings.Contains(string(chart), want) {
		t.Errorf("Chart.yaml lacks %q: %v", want, err)
	}
}

func TestTagOf(t *testing.T) {
	for version, want := range map[string]string{
		"v0.4.1": "v0.4.1", "v0.5.0-rc.1": "v0.5.0-rc.1", "(devel)": "",
		"v0.0.0-20261201120000-0123456789ab": "", "v0.3.1-0.20261201120000-0123456789ab+dirty": "",
	} {
		if got := tagOf(version); got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
}
