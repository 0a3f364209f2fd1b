package compat

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// withPrevious is sampleDeployments for a test that also runs the binary of the latest release.
func withPrevious(t *testing.T, sample string, test func(d *deployment.Deployment, previous string)) {
	sampleDeployments(t, sample, func(d *deployment.Deployment) { test(d, programs.Released(d.T, latest)) })
}

// sampleDeployments runs a test on an empty database of one dialect, and in the matrix on one of each kind.
func sampleDeployments(t *testing.T, sample string, test func(*deployment.Deployment)) {
	deployment.WithoutTables(t, testsize.Sample(deployment.Stores, deployment.Store(sample)), test)
}

// If another binary stood in for the release, the rolling tests would pass and prove nothing.
func TestPreviousBinaryIsTheLatestRelease(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	if programs.LatestRelease != latest {
		t.Errorf("programs.LatestRelease is %s, want %s", programs.LatestRelease, latest)
	}
	_, stdout, stderr := programs.Run(t, programs.Environment(t), programs.Released(t, latest), "version")
	if !strings.HasPrefix(stdout, "postrider v0.8.0 ") {
		t.Errorf("its version is %s%s", stdout, stderr)
	}
}
