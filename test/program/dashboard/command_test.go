package dashboard_test

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestCommandsServeTheDashboard(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		env := programs.Environment(t, "POSTRIDER_DB="+o.URL, "POSTRIDER_TO=stdout:", programs.WithToken)
		start := func(args ...string) *programs.Process {
			return programs.Start(t, env, programs.Postrider, append(args, "--http", "127.0.0.1:0")...)
		}
		p := start("relay")
		c := newClient(t, p.Said("url="))
		c.page("", 200, "All routes are healthy")
		c.page("doctor", 200, "0 errors")
		c.api("POST /routes/{default}/pause", "", 200)
		p.Stop()

		p = start("dashboard", "--read-only")
		c = newClient(t, p.Said("url="))
		if page := c.page("routes", 200, "Paused for"); strings.Contains(page, "Resume") {
			t.Error("a read-only dashboard has a button")
		}
		c.api("POST /routes/{default}/resume", "", 403, "read-only")
		p.Stop()

		p = start("relay", "--dashboard-in-relay=false")
		newClient(t, "http://"+p.Said("http=")).page("/dashboard/", 404)
	})
}

func TestCommandLineShowsTheSame(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		o.Relay("one")
		o.Fail(20)
		o.Poison(incident.Order("k\x1b[2J"), "try later")
		c, env := newClient(t, ""), programs.Environment(t, "POSTRIDER_DB="+o.URL, "TERM=xterm", "NO_COLOR=")
		run := func(command string, texts ...string) string {
			t.Helper()
			code, out, said := programs.Run(t, env, programs.Postrider, strings.Fields(command)...)
			if code != 0 || strings.Contains(out+said, "\x1b") {
				t.Fatalf("%s: %d %q %q", command, code, out, said)
			}
			c.ok(lacks(strings.Join(strings.Fields(out), " "), texts))
			return out
		}
		run("status", "orders failed permanent 12", " has no leader", `k\x1b[2J orders 2`)
		run("status --json", `"failures"`, `"waiting": 2`)
		run("keys", "failed try later")
		run("keys --route billing", "no blocked keys")
		run("list --group --limit 1", "with other causes: 9 messages")
		run("list --error leader --limit 1", "no leader", "--error leader")
		cause := decode[admin.Groups](c, run("list --group --error leader --json")).Groups[0].Cause
		run("discard --yes --cause "+cause, "changed 6 messages")
		run("audit", "cause "+cause)

		inTerminal := func(command string) string {
			cmd := exec.Command(programs.Path(programs.Postrider), strings.Fields(command)...)
			cmd.Env = env
			terminal, err := pty.Start(cmd)
			c.ok(err)
			defer terminal.Close()
			out, _ := io.ReadAll(terminal) // Linux ends it with an error
			c.ok(cmd.Wait())
			return string(out)
		}
		c.ok(lacks(inTerminal("status"), []string{"\x1b[1;31mERROR:\x1b[0m"}))
		c.ok(lacks(inTerminal("discard --yes --error large"), []string{"so far", "\x1b[Kdiscard: changed 12"}))
		if env = append(env, "NO_COLOR=1"); strings.Contains(inTerminal("status"), "\x1b") {
			t.Error("NO_COLOR has no effect")
		}
	})
}
