package deploy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/postrider/postrider/test/internal/programs"
)

// cluster runs the containers of a chart as plain processes. Each pod has an address of loopback and
// a folder for its volumes. Paths of the container are moved into that folder. Nothing else changes.
type cluster struct {
	t       *testing.T
	objects objects
	secrets map[string]map[string]string
	pods    int
}

type pod struct {
	t *testing.T
	core.Container
	ip  string
	env []string
}

func (c *cluster) pod(template core.PodTemplateSpec) *pod {
	c.t.Helper()
	return c.container(template, template.Spec.Containers[0])
}

func (c *cluster) container(template core.PodTemplateSpec, container core.Container) *pod {
	c.t.Helper()
	c.pods++
	spec := template.Spec
	p := &pod{t: c.t, Container: container, ip: fmt.Sprint("127.0.0.", c.pods+1)}
	root := c.t.TempDir()
	var moves, values []string
	for _, m := range p.VolumeMounts {
		for _, before := range []string{"=", " "} { // where a path begins, in a variable or a URL and in YAML
			moves = append(moves, before+m.MountPath, before+root+m.MountPath)
		}
	}
	moved := strings.NewReplacer(moves...)
	for _, m := range p.VolumeMounts {
		volume := spec.Volumes[slices.IndexFunc(spec.Volumes, func(v core.Volume) bool { return v.Name == m.Name })]
		c.mount(filepath.Join(root, m.MountPath), c.files(volume, template.Annotations), moved)
	}
	for _, e := range p.Env {
		value := strings.NewReplacer(values...).Replace(e.Value)
		if e.ValueFrom != nil && e.ValueFrom.FieldRef.FieldPath == "status.podIP" {
			value = p.ip
		}
		values, p.env = append(values, "$("+e.Name+")", value), append(p.env, moved.Replace(e.Name+"="+value))
	}
	p.env = append(p.env, programs.RaceDetector)
	return p
}

func (c *cluster) files(v core.Volume, annotations map[string]string) map[string]string {
	c.t.Helper()
	files := map[string]string{}
	switch {
	case v.ConfigMap != nil:
		return get[core.ConfigMap](c.t, c.objects, "ConfigMap "+v.ConfigMap.Name).Data
	case v.CSI != nil:
		return c.secret(v.CSI.VolumeAttributes["secretProviderClass"])
	case v.DownwardAPI != nil:
		for _, item := range v.DownwardAPI.Items {
			files[item.Path] = annotations[strings.TrimSuffix(strings.TrimPrefix(item.FieldRef.FieldPath, "metadata.annotations['"), "']")]
		}
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			for _, item := range source.Secret.Items {
				files[item.Path] = c.secret(source.Secret.Name)[item.Key]
			}
		}
	default:
		return c.secret(v.Secret.SecretName)
	}
	return files
}

func (c *cluster) secret(name string) map[string]string {
	c.t.Helper()
	files, ok := c.secrets[name]
	if !ok {
		c.t.Fatalf("there is no Secret %s", name)
	}
	return files
}

// mount writes files as Kubernetes does: into a hidden folder, with a link for each.
func (c *cluster) mount(dir string, files map[string]string, moved *strings.Replacer) {
	c.t.Helper()
	must(c.t, os.MkdirAll(filepath.Join(dir, "..2026_01_01"), 0o755))
	must(c.t, os.Symlink("..2026_01_01", filepath.Join(dir, "..data")))
	for name, text := range files {
		must(c.t, os.WriteFile(filepath.Join(dir, "..data", name), []byte(moved.Replace(text)), 0o644))
		must(c.t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
	}
}

// complete runs the pod of a Job.
func (p *pod) complete() {
	p.t.Helper()
	if code, out, said := programs.Run(p.t, p.env, programs.Postrider, p.Args...); code != 0 {
		p.t.Fatalf("%s: exit code %d\n%s%s", p.Name, code, out, said)
	}
}

// start returns when all probes have passed.
func (p *pod) start() *programs.Process {
	p.t.Helper()
	process := programs.Start(p.t, p.env, programs.Postrider, p.Args...)
	for _, probe := range []*core.Probe{p.StartupProbe, p.LivenessProbe, p.ReadinessProbe} {
		if probe != nil {
			programs.Eventually(p.t, "a probe of "+p.Name, nil, func() error { return p.probe(probe) })
		}
	}
	return process
}

func (p *pod) probe(probe *core.Probe) error {
	if get := probe.HTTPGet; get != nil {
		_, err := fetch("http://"+p.address(get.Port)+get.Path, "")
		return err
	}
	conn, err := net.Dial("tcp", p.address(probe.TCPSocket.Port))
	if err != nil {
		return err
	}
	return conn.Close()
}

func (p *pod) address(port intstr.IntOrString) string {
	named := p.Ports[slices.IndexFunc(p.Ports, func(have core.ContainerPort) bool { return have.Name == port.StrVal })]
	return net.JoinHostPort(p.ip, strconv.Itoa(int(named.ContainerPort)))
}

// fetch returns an error unless the answer is 200. token may be empty.
func fetch(url, token string) (string, error) {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := (&http.Client{Timeout: programs.Patience}).Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", answer.Status, body)
	}
	return string(body), err
}
