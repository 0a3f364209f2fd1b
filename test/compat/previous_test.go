package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// eachPrevious runs a test with the binary of each release since bc988bd0, on each database. Below the
// full size it runs only the latest release, on the sample's dialect.
func eachPrevious(t *testing.T, sample string, test func(d *deployment.Deployment, version, binary string)) {
	t.Parallel()
	previous := []string{latest}
	if testsize.Full() {
		previous = since(third, sample)
	}
	for _, version := range previous {
		t.Run(version, func(t *testing.T) {
			binary := programs.Released(t, version)
			sampleDeployments(t, []string{sample}, func(d *deployment.Deployment) { test(d, version, binary) })
		})
	}
}

// sampleDeployments is deployment.Each at the full size. Below it, the test runs only on these dialects.
func sampleDeployments(t *testing.T, dialects []string, test func(*deployment.Deployment)) {
	if testsize.Full() {
		deployment.Each(t, test)
		return
	}
	testsize.Slow(t)
	t.Parallel()
	for _, dialect := range dialects {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			switch dialect {
			case "postgres":
				test(deployment.New(t, pgtest.Database(t)))
			case "sqlite":
				test(deployment.New(t, "sqlite:"+filepath.Join(t.TempDir(), "outbox.db")))
			default:
				mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
					test(deployment.New(t, mysqltest.URL(mysqltest.Database(t, f))))
				})
			}
		})
	}
}

// If another binary stood in for the release, the rolling tests would pass and prove nothing.
func TestPreviousBinaryIsTheLatestRelease(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	if programs.LatestRelease != latest {
		t.Errorf("programs.LatestRelease is %s, want %s", programs.LatestRelease, latest)
	}
	_, stdout, stderr := programs.Run(t, programs.Environment(t), programs.Released(t, latest), "version")
	if !strings.HasPrefix(stdout, "postrider v0.7.0 ") {
		t.Errorf("its version is %s%s", stdout, stderr)
	}
}
