// Package deploy checks the files that deploy the reference system against the
// programs that they run. No container engine is needed.
package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
	"go.yaml.in/yaml/v4"
)

type service struct {
	Image       string
	Build       struct{ Dockerfile, Target string }
	Command     []string
	Environment map[string]string
	Ports       []string
	Volumes     []string
	Restart     string
	DependsOn   map[string]struct{ Condition string } `yaml:"depends_on"`
	Healthcheck struct {
		Test    []string
		Disable bool
	}
}

func compose(t *testing.T) map[string]service {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]service
		Volumes  map[string]any
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	if len(file.Services) < 10 {
		t.Fatalf("only %d services", len(file.Services))
	}
	for name, s := range file.Services {
		for _, mount := range s.Volumes {
			volume, _, _ := strings.Cut(mount, ":")
			if _, ok := file.Volumes[volume]; !ok {
				t.Errorf("%s: there is no volume %s", name, volume)
			}
		}
	}
	return file.Services
}

func TestComposeIsWhole(t *testing.T) {
	services := compose(t)
	stages := dockerfile(t)
	waitsFor := map[string]bool{}
	for name, s := range services {
		for on, how := range s.DependsOn {
			if _, ok := services[on]; !ok {
				t.Errorf("%s depends on %s, which is no service", name, on)
			}
			if how.Condition == "service_completed_successfully" {
				waitsFor[on] = true
			}
		}
	}
	for name, s := range services {
		if (s.Image == "") == (s.Build.Dockerfile == "") {
			t.Errorf("%s needs either an image or a build", name)
		}
		if s.Image != "" && !regexp.MustCompile(`:v?\d`).MatchString(s.Image) {
			t.Errorf("%s: image %s has no version", name, s.Image)
		}
		if s.Build.Dockerfile != "" && !slices.Contains(stages, s.Build.Target) {
			t.Errorf("%s builds %q of the stages %v", name, s.Build.Target, stages)
		}
		checked := len(s.Healthcheck.Test) > 0 != (name == "floci") // its image has a check
		if ends := waitsFor[name]; s.Healthcheck.Disable != ends || !ends && !checked {
			t.Errorf("%s: every service that goes on has one health check, and those that end have none", name)
		}
		if s.Restart == "" {
			t.Errorf("%s has no restart policy", name)
		}
		for _, port := range s.Ports {
			if !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("%s: port %s is open beyond this machine", name, port)
			}
		}
	}
}

// PostgreSQL remembers what was sent. So the queues, the topic and the table must survive a restart, too.
func TestComposeKeepsTheEmulatorsData(t *testing.T) {
	floci := compose(t)["floci"]
	if floci.Environment["FLOCI_STORAGE_MODE"] != "persistent" || !slices.Contains(floci.Volumes, "floci:/app/data") {
		t.Errorf("floci has the variables %v and the volumes %v", floci.Environment, floci.Volumes)
	}
}

// Every command, flag and variable that the file uses is one that the programs
// know.
func TestComposeUsesWhatThereIs(t *testing.T) {
	others := []string{"PGPASSWORD", "AWS_ENDPOINT_URL", "AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
	for name, s := range compose(t) {
		if s.Build.Target == "" {
			continue
		}
		runs := [][]string{s.Command}
		if !s.Healthcheck.Disable {
			test := s.Healthcheck.Test
			if want := "/" + s.Build.Target; test[0] != "CMD" || test[1] != want {
				t.Errorf("%s: its image has only %s to check its health with, not %v", name, want, test)
			}
			runs = append(runs, test[2:])
		}
		for i, command := range runs {
			words := slices.Clone(command)
			for j, w := range words {
				if strings.HasPrefix(w, "-") {
					words = words[:j]
					break
				}
			}
			out, err := exec.CommandContext(t.Context(), programs.Path(s.Build.Target), append(words, "--help")...).CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v: %v\n%s", name, command, err, out)
				continue
			}
			help := regexp.MustCompile(`\s+`).ReplaceAllString(string(out), " ")
			for _, w := range command {
				if strings.HasPrefix(w, "-") && !strings.Contains(help, w+"=") {
					t.Errorf("%s: %v: there is no flag %s", name, command, w)
				}
			}
			if i > 0 {
				continue
			}
			for variable := range s.Environment {
				flag := "--" + strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, "POSTRIDER_")), "_", "-") + "="
				known := slices.Contains(others, variable) || strings.Contains(help, "$"+variable) ||
					strings.HasPrefix(variable, "POSTRIDER_") && strings.Contains(help, flag)
				if !known {
					t.Errorf("%s: %v knows no variable %s", name, command, variable)
				}
			}
		}
	}
}

// Without these files, a relay has only the rules that came with Go.
func TestTheRelaysImagesHaveZoneFiles(t *testing.T) {
	installs := regexp.MustCompile(`(?m) AS zones\nRUN apt-get update && .* install --yes tzdata tzdata-legacy$`)
	copies := regexp.MustCompile(`(?m)^FROM scratch( AS postrider)?\n(.+\n)*COPY --from=zones /usr/share/zoneinfo /usr/share/zoneinfo$`)
	for _, name := range []string{"Dockerfile", "release.Dockerfile"} {
		if text, err := os.ReadFile("../../../deploy/" + name); !installs.Match(text) || !copies.Match(text) {
			t.Errorf("%s does not install and copy the zone files (%v)", name, err)
		}
	}
}

// dockerfile returns the names of the final stages, each of which starts from
// nothing and runs without root.
func dockerfile(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	var stages []string
	parts := regexp.MustCompile(`(?m)^FROM (\S+) AS (\S+)$`).FindAllStringSubmatchIndex(string(text), -1)
	for i, p := range parts {
		end := len(text)
		if i+1 < len(parts) {
			end = parts[i+1][0]
		}
		from, name, body := string(text[p[2]:p[3]]), string(text[p[4]:p[5]]), string(text[p[0]:end])
		if name == "build" || name == "zones" {
			for _, path := range regexp.MustCompile(`\./(cmd|examples)/\S+`).FindAllString(body, -1) {
				if _, err := os.Stat(filepath.Join("../../..", path)); err != nil {
					t.Errorf("the build: %v", err)
				}
			}
			continue
		}
		stages = append(stages, name)
		volume, workdir := regexp.MustCompile(`(?m)^VOLUME (\S+)$`).FindStringSubmatch(body), regexp.MustCompile(`(?m)^WORKDIR (\S+)$`).FindStringSubmatch(body)
		if volume != nil && (workdir == nil || workdir[1] != volume[1] || !strings.Contains(body, "--chown=65532:65532 "+volume[1]+" "+volume[1])) {
			t.Errorf("stage %s: the files that its program writes unless told otherwise do not get into the volume %s", name, volume[1])
		}
		if user := regexp.MustCompile(`(?m)^USER (\d+):\d+$`).FindStringSubmatch(body); from != "scratch" || user == nil || user[1] == "0" {
			t.Errorf("stage %s starts from %s as user %v: want scratch, and a number that is not root's", name, from, user)
		}
	}
	return stages
}
