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

// withPrevious is sampleDeployments for a test that also runs the binary of the latest release.
func withPrevious(t *testing.T, sample string, test func(d *deployment.Deployment, previous string)) {
	sampleDeployments(t, sample, func(d *deployment.Deployment) { test(d, programs.Released(d.T, latest)) })
}

// sampleDeployments runs a test on an empty database of one dialect, and in the matrix on one of each kind.
func sampleDeployments(t *testing.T, sample string, test func(*deployment.Deployment)) {
	testsize.Slow(t)
	t.Parallel()
	for _, dialect := range anyStore(sample) {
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
	if !strings.HasPrefix(stdout, "postrider v0.8.0 ") {
		t.Errorf("its version is %s%s", stdout, stderr)
	}
}
