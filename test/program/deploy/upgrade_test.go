package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// oldestChart is from: git archive --format=tar.gz --prefix=postrider/ d9bedd8:deploy/helm/postrider
const oldestChart = "testdata/d9bedd8.tgz"

func TestUpgradeOfTheReleasedChart(t *testing.T) {
	t.Parallel()
	testUpgradeFrom(t, filepath.Join(programs.ReleasedSource(t, programs.LatestRelease), "deploy/helm/postrider"))
}

// With --reuse-values, an installation keeps the defaults of its first chart through all upgrades.
func TestUpgradeOfTheOldestChart(t *testing.T) {
	testsize.Matrix(t) // TestUpgradeOfTheReleasedChart has the latest one
	t.Parallel()
	testUpgradeFrom(t, oldestChart)
}

func testUpgradeFrom(t *testing.T, releasedChart string) {
	// With --reuse-values, Helm takes the old chart's defaults in place of the new ones.
	reusing := t.TempDir()
	must(t, os.CopyFS(reusing, os.DirFS(chart)))
	defaults := run(t, ".", []string{"HOME=" + t.TempDir()}, program(t, "helm"), "show", "values", releasedChart)
	must(t, os.WriteFile(filepath.Join(reusing, "values.yaml"), []byte(defaults), 0o644))
	for _, values := range []string{allValues, "{database: {home: shop}, dashboard: {enabled: true, tokenSecret: login}, serviceAccount: {create: false, name: mine}}"} {
		var versions []objects
		for _, from := range []string{releasedChart, chart, reusing} {
			text, err := helmWith(t, values, "template", "outbox", from, "--kube-version", "1.27.0")
			must(t, err)
			versions = append(versions, parse(t, text))
		}
		if diff := cmp.Diff(versions[1], versions[2]); diff != "" {
			t.Errorf("--reuse-values gives other objects:\n%s", diff)
		}
		for name, old := range versions[0] {
			if now := versions[1][name]; now == nil || !cmp.Equal(immutable(old), immutable(now)) {
				t.Errorf("%s is gone, or an immutable field has changed", name)
			}
		}
	}
	if testsize.Wide() {
		t.Run("on a real API server", func(t *testing.T) { onAPIServer(t, releasedChart) })
	}
}

// immutable returns the fields that Kubernetes refuses to change. The Job is a hook, which Helm creates anew.
func immutable(object any) any {
	switch o := object.(type) {
	case *apps.Deployment:
		return o.Spec.Selector
	case *core.Service:
		return o.Spec.ClusterIP
	}
	return nil
}

func onAPIServer(t *testing.T, releasedChart string) {
	s := startAPIServer(t)
	const noOperator = "serviceMonitor.enabled=false,prometheusRule.enabled=false"
	s.install(allValues, "outbox", releasedChart, "--set", noOperator)
	s.install("", "outbox", chart, "--reuse-values")
	s.install(allValues, "outbox", chart, "--set", noOperator)
	s.install(cloudValues, "outbox", chart)
	s.install(cloudValues, "3ds", chart)
	s.install(manualValues(t, "fleet:"), "fleet", chart, "--set", "database.existingSecret=")

	// The plain manifest replaces the released one. Then it gets a new image at once.
	released, err := helmWith(t, "", "template", "postrider", releasedChart)
	must(t, err)
	plain, err := os.ReadFile(plainManifest)
	must(t, err)
	for _, text := range []string{released, string(plain), strings.ReplaceAll(string(plain), "/postrider:", "/postrider:next-")} {
		s.must(text, "apply", "--filename=-")
	}
	s.admitPods("deployments")
}
