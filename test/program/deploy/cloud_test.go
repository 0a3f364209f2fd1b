package deploy

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// cloudValues have a proxy, secrets from a CSI driver, a role for the migration, and rules for egress.
const cloudValues = `
database: {existingSecret: "", volume: {csi: {driver: secrets-store.csi.k8s.io, readOnly: true, volumeAttributes: {secretProviderClass: database}}}}
sidecars: [{name: proxy, image: proxy, securityContext: &restricted {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]
initContainers: [{name: fetch, image: fetch, securityContext: *restricted}]
volumes: [{name: kafka, csi: {driver: secrets-store.csi.k8s.io, readOnly: true, volumeAttributes: {secretProviderClass: kafka}}}]
volumeMounts: [{name: kafka, mountPath: /secrets/kafka}]
settings: {routes: [{name: r, topics: [t], to: "kafka://u@kafka.example:9093/t?sasl=plain&tls=true&password_file=/secrets/kafka/password"}]}
serviceAccount: {annotations: {role: relay}}
migration: {serviceAccount: {create: true}}
dashboard: {enabled: true, tokenSecret: login}
networkPolicy: {egress: [{ports: [{port: 5432}]}]}
podLabels: {identity: "true"}
podAnnotations: {a: b}
`

func TestChartInACloud(t *testing.T) {
	t.Parallel()
	text, err := helmWith(t, cloudValues, "template", "postrider", chart, "--kube-version", "1.29.0-gke.1")
	must(t, err)
	all := parse(t, text)
	job, relays := get[batch.Job](t, all, "Job postrider-migration").Spec.Template, get[apps.Deployment](t, all, "Deployment postrider-relay").Spec.Template
	for _, p := range []core.PodTemplateSpec{job, relays, get[apps.Deployment](t, all, "Deployment postrider-dashboard").Spec.Template} {
		c, first := p.Spec.Containers[0], p.Spec.InitContainers
		if len(p.Spec.Containers) != 1 || len(first) != 2 || *first[0].RestartPolicy != core.ContainerRestartPolicyAlways || first[1].RestartPolicy != nil {
			t.Errorf("%s needs a sidecar, and then an init container: %+v", c.Name, first)
		}
		csi := slices.DeleteFunc(slices.Clone(p.Spec.Volumes), func(v core.Volume) bool { return v.CSI == nil })
		if len(csi) != 2 || c.VolumeMounts[len(c.VolumeMounts)-1].Name != "kafka" || p.Labels["identity"] != "true" || p.Annotations["a"] != "b" {
			t.Errorf("%s lacks a volume, a label or an annotation: %+v", c.Name, p)
		}
	}
	account := get[core.ServiceAccount](t, all, "ServiceAccount "+job.Spec.ServiceAccountName)
	policy := get[networking.NetworkPolicy](t, all, "NetworkPolicy postrider-migration")
	for _, a := range []map[string]string{account.Annotations, policy.Annotations} {
		if a["helm.sh/hook"] != "pre-install,pre-upgrade" || a["helm.sh/hook-weight"] != "-1" {
			t.Errorf("an object does not exist before the Job: %v", a)
		}
	}
	if account.Name != "postrider-migration" || account.Annotations["role"] != "relay" {
		t.Errorf("the Job has no role: %+v", account)
	}
	if !selects(t, &policy.Spec.PodSelector, job.Labels) || !cmp.Equal(policy.Spec.Egress, get[networking.NetworkPolicy](t, all, "NetworkPolicy postrider-relay").Spec.Egress) {
		t.Errorf("the Job lacks the relays' rules for egress: %+v", policy.Spec)
	}

	all = render(t, "{serviceAccount: {annotations: {role: relay}}, migration: {serviceAccount: {create: true, name: owner, annotations: {role: owner}}}}")
	if got := get[core.ServiceAccount](t, all, "ServiceAccount owner").Annotations["role"]; got != "owner" {
		t.Errorf("the Job's role is %q", got)
	}
	all = render(t, "migration: {serviceAccount: {name: mine}}")
	if got := get[batch.Job](t, all, "Job postrider-migration").Spec.Template.Spec.ServiceAccountName; got != "mine" || all["ServiceAccount mine"] != nil {
		t.Errorf("the Job's account is %q, or the chart has created it", got)
	}
}

// schemas returns the schemas in which a database has Postrider's tables.
func schemas(t *testing.T, url string) (names string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	must(t, err)
	err = conn.QueryRow(t.Context(), `SELECT coalesce(string_agg(schemaname, ' '), '') FROM pg_tables WHERE tablename = 'parked'`).Scan(&names)
	must(t, errors.Join(err, conn.Close(t.Context())))
	return names
}

func TestJobSeesWhatTheRelaySees(t *testing.T) {
	t.Parallel()
	url, other := pgtest.Database(t), pgtest.Database(t)
	secret := map[string]string{"url": url, "direct": other}
	c := &cluster{t: t, secrets: map[string]map[string]string{"postrider-database": secret, "owner": {"url": other}}} // without the chart's other objects
	const values = `
env: [{name: SCHEMA, value: outbox}]
settings: {schema: "${SCHEMA}", direct_database_file: /database/direct}
`
	job := get[batch.Job](t, render(t, values), "Job postrider-migration").Spec.Template
	p := c.pod(job)
	if _, _, said := programs.Run(t, p.env, programs.Postrider, p.Args...); !strings.Contains(said, "is another database") {
		t.Errorf("the Job ignores a wrong direct URL: %s", said)
	}
	secret["direct"] = url
	c.pod(job).complete()
	// The owner's volume has no direct URL, and needs none.
	owners := render(t, values+"migration: {volume: {csi: {driver: d, volumeAttributes: {secretProviderClass: owner}}}}")
	c.pod(get[batch.Job](t, owners, "Job postrider-migration").Spec.Template).complete()
	if got := schemas(t, url) + " and " + schemas(t, other); got != "outbox and outbox" {
		t.Errorf("the tables are in %s", got)
	}
}

// manualValues returns the example in the manual that contains the text.
func manualValues(t *testing.T, text string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/operate/deploy.md")
	must(t, err)
	for _, m := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(m[1], text) {
			return m[1]
		}
	}
	t.Fatalf("the manual has no example with %q", text)
	return ""
}

// The Secrets have the keys that CloudNativePG writes. The commands are those of the manual.
func TestFleetWithASecretForEachDatabase(t *testing.T) {
	t.Parallel()
	text, err := helm(t, manualValues(t, "fleet:"), "template", "postrider", "--set", "database.existingSecret=,dashboard.enabled=true,dashboard.tokenSecret=login,dashboard.allDatabases=true")
	must(t, err)
	c := &cluster{t: t, objects: parse(t, text), secrets: map[string]map[string]string{"login": {"token": strings.Repeat("token", 8)}}}
	for _, name := range []string{"shop-app", "billing-app"} {
		c.secrets[name] = map[string]string{"uri": pgtest.Database(t), "host": "db", "password": "hunter2"}
	}
	c.pod(get[batch.Job](t, c.objects, "Job postrider-migration").Spec.Template).complete()
	for _, name := range []string{"relay", "dashboard"} {
		p := c.pod(get[apps.Deployment](t, c.objects, "Deployment postrider-"+name).Spec.Template)
		code, out, said := programs.Run(t, p.env, programs.Postrider, "status")
		if code != 0 || said != "" || !regexp.MustCompile(`\A(billing .*\nshop .*\n|shop .*\nbilling .*\n)\z`).MatchString(out) {
			t.Errorf("status in the pod of the %s: exit code %d\n%s%s", name, code, out, said)
		}
	}
}

func TestManualsExamplesRender(t *testing.T) {
	t.Parallel()
	for example, secret := range map[string]string{"sidecars:": "url", "role-arn": "url", "csi:": ""} {
		text, err := helmWith(t, manualValues(t, example), "template", "postrider", chart, "--kube-version", "1.29.0", "--set", "database.existingSecret="+secret)
		must(t, err)
		parse(t, text)
	}
}

// Kubernetes refuses to change a Job. So the plain manifest has none, and its relays migrate.
func TestPlainManifestMigratesWithoutAJob(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(plainManifest)
	must(t, err)
	url := pgtest.Database(t)
	c := &cluster{t: t, objects: parse(t, string(text)), secrets: map[string]map[string]string{"postrider-database": {"url": url}}}
	if c.objects["Job postrider-migration"] != nil {
		t.Fatal("there is a Job")
	}
	relays := get[apps.Deployment](t, c.objects, "Deployment postrider-relay").Spec.Template
	c.container(relays, relays.Spec.InitContainers[0]).complete()
	if got := schemas(t, url); got != "postrider" {
		t.Errorf("the tables are in %q", got)
	}
}

func TestReleaseNameMayBeginWithADigit(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3ds", strings.Repeat("3.", 26) + "3"} {
		text, err := helm(t, allValues, "template", release)
		must(t, err)
		for _, object := range parse(t, text) {
			service, ok := object.(*core.Service)
			if !ok {
				continue
			}
			if wrong := validation.IsDNS1035Label(service.Name); wrong != nil {
				t.Errorf("Service %s: %s", service.Name, wrong)
			}
			if strings.HasSuffix(service.Name, "-relay") && !strings.Contains(text, "job: "+service.Name+"\n") {
				t.Errorf("the alerts do not look for the job %s", service.Name)
			}
		}
	}
}
