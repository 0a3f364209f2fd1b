package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

type workflowStep struct {
	Uses, Run string
	With      map[string]any
}

type workflowJob struct {
	Container   struct{ Image string }
	Permissions map[string]string
	Strategy    struct{ Matrix map[string][]any }
	Steps       []workflowStep
}

// repositoryFile returns the text of a file, by its path from the repository's root.
func repositoryFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", path))
	must(t, err)
	return string(text)
}

// firstMatch returns the first group of a regular expression in a file of the repository.
func firstMatch(t *testing.T, path, expression string) string {
	t.Helper()
	match := regexp.MustCompile(expression).FindStringSubmatch(repositoryFile(t, path))
	if match == nil {
		t.Fatalf("%s does not match %s", path, expression)
	}
	return match[1]
}

func workflowJobs(t *testing.T, name string) map[string]workflowJob {
	t.Helper()
	var workflow struct{ Jobs map[string]workflowJob }
	must(t, yaml.Unmarshal([]byte(repositoryFile(t, ".github/workflows/"+name)), &workflow))
	return workflow.Jobs
}

// The tests, the audit and the release must use the same Go. go.mod names its first patch, which lacks security fixes.
func TestWorkflowsUseTheNewestPatchOfGo(t *testing.T) {
	minor := firstMatch(t, "go.mod", `\ngo (\d+\.\d+)`)
	for _, file := range []string{"ci.yml", "nightly.yml", "release.yml"} {
		for name, job := range workflowJobs(t, file) {
			if image := job.Container.Image; image != "" && !strings.HasPrefix(image, "golang:"+minor+"-") {
				t.Errorf("%s, job %s: the image is %s, want Go %s", file, name, image, minor)
			}
			for _, step := range job.Steps {
				newest := step.With["go-version"] == minor && step.With["check-latest"] == true
				if strings.HasPrefix(step.Uses, "actions/setup-go@") && !newest {
					t.Errorf("%s, job %s: want go-version %q and check-latest, got %v", file, name, minor, step.With)
				}
			}
		}
	}
}

// The runner's own system has PostgreSQL, and as root the tests install it.
func TestQuickJobHasNoServers(t *testing.T) {
	job := workflowJobs(t, "ci.yml")["quick"]
	if job.Container.Image == "" {
		t.Error("the job does not run in a container")
	}
	for _, step := range job.Steps {
		if strings.Contains(step.Run, "make ") && !strings.HasPrefix(step.Run, "runuser ") {
			t.Errorf("%q runs as root", step.Run)
		}
	}
}

func TestWorkflowsUseTheOldestAcceptedVersionOfNode(t *testing.T) {
	oldest := firstMatch(t, "clients/node/package.json", `"node": ">=(\d+)"`)
	if tested := firstMatch(t, ".github/actions/setup/action.yml", `node-version: (\d+)`); tested != oldest {
		t.Errorf("the package accepts Node.js %s, but the workflows test %s", oldest, tested)
	}
}

// scripts/release.sh refuses a pre-release, so its tag must not start the workflow.
func TestOnlyReleaseTagsStartTheRelease(t *testing.T) {
	// https://docs.github.com/en/actions/reference/workflows-and-actions/workflow-syntax#filter-pattern-cheat-sheet
	filter := firstMatch(t, ".github/workflows/release.yml", `tags: \['(.*)'\]`)
	pattern := regexp.MustCompile("^" + strings.NewReplacer(".", `\.`, "*", "[^/]*").Replace(filter) + "$")
	for name, want := range map[string]bool{"v0.6.0": true, "v1.12.30": true, "v0.6.0-rc1": false, "clients/go/v0.6.0": false} {
		if got := pattern.MatchString(name); got != want {
			t.Errorf("the tag %s starts the workflow: %t, want %t", name, got, want)
		}
	}
}

func TestReleaseAttestsItsFilesAndItsImage(t *testing.T) {
	job := workflowJobs(t, "release.yml")["release"]
	if job.Permissions["id-token"] != "write" || job.Permissions["attestations"] != "write" {
		t.Errorf("the job may not attest: %v", job.Permissions)
	}
	checksums := "dist/" + firstMatch(t, ".goreleaser.yaml", `checksum:\n +name_template: (\S+)`)
	var files, image bool
	for _, step := range job.Steps {
		if strings.HasPrefix(step.Uses, "actions/attest@") {
			files = files || step.With["subject-checksums"] == checksums
			image = image || step.With["subject-digest"] != nil
		}
	}
	if !files || !image {
		t.Errorf("attested are the files of %s: %t, and the image: %t", checksums, files, image)
	}
}

func TestReleaseWorksInAMirrorAndWithDocker29(t *testing.T) {
	var config struct {
		Release map[string]any
		Dockers []struct {
			Flags []string `json:"build_flag_templates"`
		}
	}
	must(t, yaml.Unmarshal([]byte(repositoryFile(t, ".goreleaser.yaml")), &config))
	if repository := config.Release["github"]; repository != nil {
		t.Errorf("a mirror would release to %v", repository)
	}
	if len(config.Dockers) == 0 {
		t.Error("there are no images")
	}
	for _, image := range config.Dockers {
		if !slices.Contains(image.Flags, "--provenance=false") {
			t.Errorf("with %v the image is a list, which docker manifest create refuses", image.Flags)
		}
	}
}
