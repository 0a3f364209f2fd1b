package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	strict "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"github.com/postrider/postrider/internal/defaults"
)

const (
	chart = "../../../deploy/helm/postrider"
	// leastValues are the values that the chart requires.
	leastValues = "../../../deploy/kubernetes/values.yaml"
	allValues   = `
secrets: [kafka]
env: [{name: AWS_REGION, value: eu-central-1}]
envFrom: [{configMapRef: {name: more}}]
image: {tag: v1.2.3, pullSecrets: [registry]}
settings: {schema: outbox, limits: {parked_pending: 1000000}}
migration: {existingSecret: owner, key: uri, shards: 8}
dashboard: {enabled: true, tokenSecret: login, existingSecret: operator}
serviceAccount: {annotations: {role: relay}}
serviceMonitor: {enabled: true, labels: {release: prometheus}}
prometheusRule: {enabled: true, labels: {release: prometheus}}
networkPolicy: {egress: [{ports: [{port: 5432}]}]}
podAnnotations: {a: b}
podLabels: {team: shop}
nodeSelector: {pool: small}
tolerations: [{key: spot, operator: Exists}]
priorityClassName: high
`
)

// helm runs Helm with the least values and then the given ones. It reaches no cluster.
func helm(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	return helmWith(t, values, append(args, chart, "--kube-version", "1.27.0")...)
}

// helmWith needs the chart among the arguments. It reaches a cluster only with --kubeconfig.
func helmWith(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	home := t.TempDir()
	file := filepath.Join(home, "values.yaml")
	must(t, os.WriteFile(file, []byte(values), 0o600))
	cmd := exec.CommandContext(t.Context(), program(t, "helm"), append(args, "--namespace", "shop", "-f", leastValues, "-f", file)...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = []string{"HOME=" + home}, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = errors.New(string(out) + stderr.String())
	}
	return string(out), err
}

// custom is an object of the Prometheus operator.
type custom struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            struct {
		Selector  *meta.LabelSelector `json:"selector"`
		Endpoints []struct {
			Port     string `json:"port"`
			Path     string `json:"path"`
			Interval string `json:"interval"`
		} `json:"endpoints"`
		Groups []ruleGroup `json:"groups"`
	} `json:"spec"`
}

// objects are Kubernetes objects by "Kind name".
type objects map[string]any

// parse reads objects into the types of Kubernetes itself. An unknown field is an error.
func parse(t *testing.T, text string) objects {
	t.Helper()
	all := objects{}
	for _, document := range regexp.MustCompile(`(?m)^---$`).Split(text, -1) {
		data, err := yaml.YAMLToJSONStrict([]byte(document))
		must(t, err)
		var head meta.PartialObjectMetadata
		if must(t, json.Unmarshal(data, &head)); head.Kind == "" {
			continue
		}
		object, known := map[string]any{
			"apps/v1 Deployment": &apps.Deployment{}, "batch/v1 Job": &batch.Job{}, "policy/v1 PodDisruptionBudget": &policy.PodDisruptionBudget{},
			"v1 ConfigMap": &core.ConfigMap{}, "v1 Service": &core.Service{}, "v1 ServiceAccount": &core.ServiceAccount{},
			"networking.k8s.io/v1 NetworkPolicy":      &networking.NetworkPolicy{},
			"monitoring.coreos.com/v1 ServiceMonitor": &custom{}, "monitoring.coreos.com/v1 PrometheusRule": &custom{},
		}[head.APIVersion+" "+head.Kind]
		if !known || len(head.Name) > 63 {
			t.Fatalf("unexpected object %s %s %s", head.APIVersion, head.Kind, head.Name)
		}
		wrong, err := strict.UnmarshalStrict(data, object)
		must(t, errors.Join(append(wrong, err)...))
		all[head.Kind+" "+head.Name] = object
	}
	return all
}

func render(t *testing.T, values string) objects {
	t.Helper()
	text, err := helm(t, values, "template", "postrider")
	must(t, err)
	return parse(t, text)
}

func get[T any](t *testing.T, all objects, name string) *T {
	t.Helper()
	object, ok := all[name].(*T)
	if !ok {
		t.Fatalf("the chart has no %s", name)
	}
	return object
}

func selects(t *testing.T, selector *meta.LabelSelector, of map[string]string) bool {
	t.Helper()
	s, err := meta.LabelSelectorAsSelector(selector)
	must(t, err)
	return !s.Empty() && s.Matches(labels.Set(of))
}

func TestChartLints(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"", allValues, "database: {home: shop}"} {
		_, err := helm(t, values, "lint", "--strict")
		must(t, err)
	}
	text, err := helm(t, allValues, "template", strings.Repeat("long.", 10)+"one")
	must(t, err)
	if long, usual := parse(t, text), render(t, allValues); len(long) != len(usual) {
		t.Errorf("a long release name gives %d objects, want %d", len(long), len(usual))
	}
}

func TestChartObjects(t *testing.T) {
	t.Parallel()
	all := render(t, allValues)
	relays, dashboard := get[apps.Deployment](t, all, "Deployment postrider-relay"), get[apps.Deployment](t, all, "Deployment postrider-dashboard")
	job, budget := get[batch.Job](t, all, "Job postrider-migration"), get[policy.PodDisruptionBudget](t, all, "PodDisruptionBudget postrider-relay")
	service, monitor := get[core.Service](t, all, "Service postrider-relay"), get[custom](t, all, "ServiceMonitor postrider-relay")
	toRelays := get[networking.NetworkPolicy](t, all, "NetworkPolicy postrider-relay").Spec
	toDashboard := get[networking.NetworkPolicy](t, all, "NetworkPolicy postrider-dashboard").Spec
	pod, spread := relays.Spec.Template, relays.Spec.Template.Spec.TopologySpreadConstraints[0]
	onlyRelays := func(s *meta.LabelSelector) bool {
		return selects(t, s, pod.Labels) && !selects(t, s, dashboard.Spec.Template.Labels) && !selects(t, s, job.Spec.Template.Labels)
	}
	secretOf := func(p core.PodSpec) string {
		return p.Volumes[slices.IndexFunc(p.Volumes, func(v core.Volume) bool { return v.Name == "database" })].Secret.SecretName
	}
	changed := get[apps.Deployment](t, render(t, strings.Replace(allValues, "outbox", "other", 1)), "Deployment postrider-relay")
	for what, ok := range map[string]bool{
		"there are two relays":                *relays.Spec.Replicas == 2 && onlyRelays(relays.Spec.Selector),
		"they run on different nodes":         spread.TopologyKey == core.LabelHostname && spread.MaxSkew == 1 && spread.WhenUnsatisfiable == core.DoNotSchedule && onlyRelays(spread.LabelSelector),
		"a drain takes one at a time":         budget.Spec.MaxUnavailable.IntValue() == 1 && onlyRelays(budget.Spec.Selector),
		"a rollout starts a new relay first":  relays.Spec.Strategy.RollingUpdate.MaxUnavailable.IntValue() == 0,
		"a relay has time to stop":            float64(*pod.Spec.TerminationGracePeriodSeconds) > defaults.Lease.Seconds()/2+5,
		"and waits for its first messages":    relays.Spec.MinReadySeconds == 30,
		"port-forward reaches a relay":        slices.Contains(pod.Spec.Containers[0].Env, core.EnvVar{Name: "POSTRIDER_HTTP", Value: "[0.0.0.0]:8080"}),
		"an outage restarts no relay":         pod.Spec.Containers[0].LivenessProbe.HTTPGet.Path == "/healthz",
		"new settings restart the relays":     !cmp.Equal(changed.Spec.Template.Annotations, pod.Annotations),
		"large numbers stay whole":            strings.Contains(get[core.ConfigMap](t, all, "ConfigMap postrider-settings").Data["postrider.yaml"], ": 1000000\n"),
		"the migration is a hook":             job.Annotations["helm.sh/hook"] == "pre-install,pre-upgrade",
		"the hook needs no other object":      job.Spec.Template.Spec.ServiceAccountName == "" && !slices.ContainsFunc(job.Spec.Template.Spec.Volumes, func(v core.Volume) bool { return v.ConfigMap != nil }),
		"each part has its own database role": secretOf(pod.Spec) == "postrider-database" && secretOf(job.Spec.Template.Spec) == "owner" && secretOf(dashboard.Spec.Template.Spec) == "operator",
		"the relays have their account":       get[core.ServiceAccount](t, all, "ServiceAccount "+pod.Spec.ServiceAccountName).Annotations["role"] == "relay",
		"the Service finds the relays":        onlyRelays(&meta.LabelSelector{MatchLabels: service.Spec.Selector}) && service.Spec.Ports[0].TargetPort.StrVal == pod.Spec.Containers[0].Ports[0].Name,
		"Prometheus finds the Service":        selects(t, monitor.Spec.Selector, service.Labels) && monitor.Spec.Endpoints[0].Port == service.Spec.Ports[0].Name && monitor.Labels["release"] == "prometheus",
		"only metrics of relays are open":     onlyRelays(&toRelays.PodSelector) && len(toRelays.Ingress) == 1 && toRelays.Ingress[0].Ports[0].Port.StrVal == "metrics",
		"the dashboard is closed":             selects(t, &toDashboard.PodSelector, dashboard.Spec.Template.Labels) && toDashboard.Ingress == nil && toDashboard.PolicyTypes[0] == networking.PolicyTypeIngress,
		"rules for the way out keep DNS open": len(toRelays.Egress) == 2 && toRelays.Egress[0].Ports[0].Port.IntValue() == 53,
	} {
		if !ok {
			t.Errorf("not true: %s", what)
		}
	}
	// The level "restricted" of https://kubernetes.io/docs/concepts/security/pod-security-standards/
	for _, p := range []core.PodSpec{pod.Spec, dashboard.Spec.Template.Spec, job.Spec.Template.Spec} {
		c := p.Containers[0]
		s := c.SecurityContext
		if !*p.SecurityContext.RunAsNonRoot || p.SecurityContext.SeccompProfile == nil || *s.AllowPrivilegeEscalation || !*s.ReadOnlyRootFilesystem || s.Capabilities.Drop[0] != "ALL" {
			t.Errorf("%s is not restricted", c.Name)
		}
		if c.Image != "registry.example/postrider:v1.2.3" || c.Resources.Limits.Memory().IsZero() || c.Resources.Requests.Cpu().IsZero() ||
			p.NodeSelector["pool"] != "small" || p.PriorityClassName != "high" || len(p.Tolerations) != 1 || len(p.ImagePullSecrets) != 1 || len(c.EnvFrom) != 1 {
			t.Errorf("%s lacks some of the values: %+v", c.Name, p)
		}
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		`image: {repository: ""}`:                               "set image.repository",
		`database: {existingSecret: ""}`:                        "set database.existingSecret",
		`settings: {routes: []}`:                                "set settings.routes",
		`prometheusRule: {enabled: true}`:                       "set serviceMonitor.enabled",
		`relay: {replica: 3}`:                                   "replica",
		`relay: {replicas: many}`:                               "replicas",
		`dashboard: {enabled: true}`:                            "needs a login",
		`settings: {http: "off"}`:                               "use relay.port",
		`settings: {database: "postgres://u:hunter2@h/d"}`:      "use database.existingSecret",
		`settings: {dashboard: {token: hunter2hunter2hunter2}}`: "in a Secret",

		`settings: {routes: [{name: r, topics: [t], to: "redis://:hunter2@h/0?stream=s"}]}`:          "password_file",
		`settings: {routes: [{name: r, topics: [t], to: "redis://:a/hunter2@h/0?stream=s"}]}`:        "password_file",
		`settings: {routes: [{name: r, topics: [t], to: "redis://h?stream=s&password=hunter2"}]}`:    "password_file",
		`settings: {routes: [{name: r, topics: [t], to: "redis://h?password_file=/secrets/r/key"}]}`: "Secret r: add it",
		`{prometheusRule: {enabled: true, disabled: [Late]}, serviceMonitor: {enabled: true}}`:       "no alert Late",

		`sidecars: [{name: proxy}]`:                          "need Kubernetes 1.29",
		`volumes: [{name: database}]`:                        "rename the volume",
		`database: {fleet: [{name: a, secret: a}]}`:          "only one of",
		`migration: {fleet: [{name: a, secret: a}]}`:         "set database.home",
		`migration: {inRelay: true, existingSecret: owner}`:  "owner's URL",
		`{migration: {inRelay: true}, database: {home: a}}`:  "in a fleet",
		`migration: {serviceAccount: {annotations: {a: b}}}`: "serviceAccount.create",

		`migration: {serviceAccount: {create: true, name: postrider}}`:                                 "the relays' account",
		`database: {existingSecret: "", home: b, fleet: [{name: a, secret: a}]}`:                       "set database.home",
		`database: {existingSecret: "", home: a, fleet: [{name: a, secret: a}, {name: a, secret: b}]}`: "twice",
	} {
		if _, err := helm(t, values, "template", "postrider"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want %q and no secret", values, err, want)
		}
	}
	render(t, `{secrets: [k], settings: {routes: [{name: r, topics: [t], to: "redis://:${PASSWORD}@h:6379/0?stream=s"},
		{name: k, topics: [t], to: "kafka://u@a:1,b:2/t?sasl=plain&tls=true&password_file=/secrets/k/key"}]}}`)
}

var update = flag.Bool("update", false, "write deploy/kubernetes/postrider.yaml")

const plainManifest = "../../../deploy/kubernetes/postrider.yaml"

func TestPlainManifests(t *testing.T) {
	t.Parallel()
	const file = plainManifest
	text, err := helm(t, "migration: {inRelay: true}", "template", "postrider")
	must(t, err)
	text = regexp.MustCompile(`(?m)^(# Source: .*|\s*app.kubernetes.io/managed-by: Helm|\s*annotations:\n(\s*helm.sh/.*\n?)+)\n`).ReplaceAllString(text, "")
	if *update {
		must(t, os.WriteFile(file, []byte("# Made from the Helm chart with values.yaml. docs/operate/deploy.md says what to change.\n"+text), 0o644))
	}
	have, err := os.ReadFile(file)
	must(t, err)
	if diff := cmp.Diff(parse(t, text), parse(t, string(have))); diff != "" {
		t.Errorf("%s differs from the chart; run this test with -update:\n%s", file, diff)
	}
}
