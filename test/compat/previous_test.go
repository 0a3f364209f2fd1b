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

// withPrevious runs a test with the binary of the latest release. See sampleDeployments.
func withPrevious(t *testing.T, sample string, test func(d *deployment.Deployment, previous string)) {
	sampleDeployments(t, []string{sample}, func(d *deployment.Deployment) { test(d, programs.Released(d.T, latest)) })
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
