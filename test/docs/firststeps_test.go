package docs

import (
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

var (
	// step is a command after its prompt, with its here-document, and then its output.
	step = regexp.MustCompile(`(?m)^\$ (.*<<'EOF'\n(?s:.*?)\nEOF|.*)\n((?:[^$].*\n)*)`)
	// These commands run until they are stopped.
	runsOn = regexp.MustCompile(`^(postrider (relay|tail)|bin/consume)\b`)
	// These only read what the running programs do, so they may be too early.
	onlyReads = regexp.MustCompile(`^postrider (list|status)|^redis-cli|'TABLE `)
	// varies is what differs between runs: left-out text, ids and ages.
	varies = regexp.MustCompile(`…|[0-9a-f-]{36}|\b\d+(?:\.\d)?s\b`)
)

// The commands of the first steps run in their order, and print what the page shows.
func TestFirstSteps(t *testing.T) {
	blocks := blocksOf(t, "../../docs/guide/start.md", "console")
	servers := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "$ psql") })
	t.Run("without a server", func(t *testing.T) {
		follow(t, blocks[:servers], nil, "/tmp/shop.db", t.TempDir()+"/shop.db")
	})
	t.Run("with PostgreSQL and Redis", func(t *testing.T) {
		redis := redisserver.ForTest(t, redisserver.Options{})
		follow(t, blocks[servers:], []string{"POSTRIDER_DB=" + pgtest.Database(t), "REDISCLI_AUTH=" + redis.Password(), "PSQLRC=" + os.DevNull},
			"bin/", t.TempDir()+"/bin/", "redis://127.0.0.1:6379", redis.URL(), "redis-cli", "redis-cli -p "+strconv.Itoa(redis.Port()))
	})
}

func TestFirstMessageInTheReadme(t *testing.T) {
	follow(t, blocksOf(t, "../../README.md", "console")[:1], nil)
}

// follow runs the commands of console blocks in an empty folder, and those of go in the repository.
// replace has pairs of a text of the page and its replacement.
func follow(t *testing.T, blocks, variables []string, replace ...string) {
	dir, here := t.TempDir(), strings.NewReplacer(replace...)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	env := programs.Environment(t, append(variables, "POSTRIDER_HTTP=127.0.0.1:0")...)
	page := strings.Join(blocks, "")
	steps := step.FindAllStringSubmatch(page, -1)
	if want := strings.Count("\n"+page, "\n$ "); len(steps) != want {
		t.Fatalf("%d of %d commands were understood", len(steps), want)
	}
	var running []*programs.Process
	for _, s := range steps {
		command, shown := s[1], s[2]
		shell := []string{"-c", `PATH="$1:$PATH" && cd "$0" && exec ` + here.Replace(command), dir, filepath.Dir(programs.Path(programs.Postrider))}
		if strings.HasPrefix(command, "go ") {
			shell[2] = root
		}
		run := func() error {
			cmd := osexec.CommandContext(t.Context(), "/bin/sh", shell...)
			cmd.Env = env
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %v\n%s", command, err, out)
			}
			return shows(shown, string(out))
		}
		switch {
		case runsOn.MatchString(command):
			p := programs.Start(t, env, "/bin/sh", shell...)
			running = append(running, p)
			programs.Eventually(t, command, &p.Output.News, func() error { return shows(shown, p.Output.String()) })
		case onlyReads.MatchString(command):
			programs.Eventually(t, command, nil, run)
		default:
			if err := run(); err != nil {
				t.Fatalf("%s: %v", command, err)
			}
		}
	}
	for _, p := range running {
		if p.End(syscall.SIGINT); p.Code() != 0 {
			t.Errorf("exit code %d after Ctrl-C", p.Code())
		}
	}
}

// shows returns nil if the output has the lines that a page shows, in their order.
func shows(shown, output string) error {
	pattern := "(?m)"
	for line := range strings.Lines(shown) {
		if line == "…\n" {
			continue
		}
		parts := varies.Split(strings.Join(strings.Fields(line), " "), -1)
		for i, part := range parts {
			parts[i] = strings.ReplaceAll(regexp.QuoteMeta(part), " ", " +")
		}
		pattern += "^ *" + strings.Join(parts, ".*") + " *$(?s:.*)"
	}
	return programs.Unless(regexp.MustCompile(pattern).MatchString(output), "the page shows\n%sbut it printed\n%s", shown, output)
}

// The demo prints the lines that its page shows.
func TestDocumentedDemo(t *testing.T) {
	command, shown, _ := strings.Cut(blocksOf(t, "../../docs/guide/demo.md", "text")[0], "\n")
	// Fewer orders take less time.
	fewer := strings.NewReplacer("200", "3")
	args := strings.Fields(fewer.Replace(strings.Trim(strings.TrimPrefix(command, "$ make demo ARGS="), `"`)))
	code, out, stderr := programs.Run(t, programs.Environment(t), programs.Orders, append([]string{"demo"}, args...)...)
	if err := shows(fewer.Replace(shown), out); err != nil || code != 0 {
		t.Errorf("exit code %d, %v\n%s", code, err, stderr)
	}
}
