package capture_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/test/internal/programs"
)

// finding is a problem in status --json.
type finding struct {
	admin.Finding
	Steps []string `json:"next"`
}

// findings returns what status says about captured and adopted tables.
func (f *backfillFixture) findings() (found []finding) {
	f.Helper()
	code, stdout, stderr := programs.Run(f, f.env, programs.Postrider, "status", "--json")
	var status struct{ Problems []finding }
	if err := json.Unmarshal([]byte(stdout), &status); err != nil || code != 0 {
		f.Fatalf("status: exit code %d, %v:\n%s%s", code, err, stdout, stderr)
	}
	for _, problem := range status.Problems {
		if problem.Kind == "captured" || problem.Kind == "adopted" {
			found = append(found, problem)
		}
	}
	return found
}

func (f *backfillFixture) hasNoFinding() {
	f.Helper()
	if found := f.findings(); len(found) > 0 {
		f.Fatalf("status reports %+v", found)
	}
}

// finds returns the only finding. Its text and steps must contain the texts.
func (f *backfillFixture) finds(texts ...string) finding {
	f.Helper()
	found := f.findings()
	if len(found) != 1 {
		f.Fatalf("status reports %+v", found)
	}
	all := found[0].Text + "\n" + strings.Join(found[0].Steps, "\n")
	for _, text := range texts {
		if !strings.Contains(all, text) {
			f.Fatalf("status does not say %q:\n%s", text, all)
		}
	}
	return found[0]
}

// follow runs a finding's statements and commands as they are printed. It confirms a dry run.
func (f *backfillFixture) follow(advice finding) {
	f.Helper()
	for _, step := range adminview.Steps(advice.Steps) {
		if adminview.IsSQL(step.Command) {
			f.exec(step.Command)
		} else if step.Command != "" {
			f.shell(strings.Replace(step.Command, "--dry-run", "--yes", 1))
		}
	}
}

func (f *backfillFixture) shell(line string) {
	f.Helper()
	cmd := exec.CommandContext(f.Context(), "bash", "-c", line)
	path := filepath.Dir(programs.Path(programs.Postrider)) + string(os.PathListSeparator) + os.Getenv("PATH")
	cmd.Dir, cmd.Env = f.TempDir(), append([]string{}, f.env...)
	cmd.Env = append(cmd.Env, "PATH="+path)
	if out, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// command runs postrider, which must end with the code and say the text.
func (f *backfillFixture) command(code int, says string, args ...string) {
	f.Helper()
	got, stdout, stderr := programs.Run(f, f.env, programs.Postrider, args...)
	if out := strings.Join(strings.Fields(stdout+stderr), " "); got != code || !strings.Contains(out, says) {
		f.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", args, got, code, says, stdout, stderr)
	}
}

// lastMessage is its key and payload.
const lastMessage = `SELECT key || ' ' || convert_from(payload, 'UTF8') FROM postrider.log_0 ORDER BY seq DESC LIMIT 1`
