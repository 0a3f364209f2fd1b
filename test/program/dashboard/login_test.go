package dashboard_test

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// visitor returns a client without a token.
func visitor(t *testing.T, address string) *client {
	c := newClient(t, address)
	c.token = ""
	return c
}

// forward is like nginx with only proxy_pass: it adds no header, and sends the target's address as the host.
func forward(t *testing.T, address string) string {
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: address})
	}})
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestVisitorBehindAPlainProxyGetsOnlyHealthAndMetrics(t *testing.T) {
	t.Parallel()
	for _, login := range []struct {
		variables   []string
		code        int
		page, inLog string
	}{
		{nil, 403, "POSTRIDER_DASHBOARD_TOKEN", "POSTRIDER_DASHBOARD_TOKEN"},
		{[]string{programs.WithToken}, 401, "token", "the dashboard is ready"},
	} {
		o := incident.SQLite(t)
		env := programs.Environment(t, append(login.variables, "POSTRIDER_DB="+o.URL)...)
		relay := programs.Start(t, env, programs.Postrider, "relay", "--to", "stdout:", "--http", "127.0.0.1:0")
		c := visitor(t, forward(t, relay.Said("http=")))
		for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
			c.page(path, 200)
		}
		for _, request := range []string{"GET ", "GET messages", "GET api/v1/messages?preview=true", "POST api/v1/routes/default/pause"} {
			method, path, _ := strings.Cut(request, " ")
			if code, answer := c.do(method, "/dashboard/"+path, ""); code != login.code || !strings.Contains(answer, login.page) || strings.Contains(answer, o.URL) {
				t.Fatalf("%s: %d %.300s", request, code, answer)
			}
		}
		relay.Said(login.inLog)
		m := incident.Order("k")
		o.Enqueue(m)
		relay.Said(m.ID.String())
	}
}

// onTerminal starts the command dashboard on a terminal, with its log in a file. stdout may be nil.
func onTerminal(t *testing.T, o *incident.Outbox, address string, stdout io.Writer) (cmd *exec.Cmd, screen, log *programs.Output) {
	screen, log = new(programs.Output), new(programs.Output)
	cmd = exec.CommandContext(t.Context(), programs.Path(programs.Postrider), "dashboard", "--http", address)
	cmd.Env, cmd.Stdout, cmd.Stderr = programs.Environment(t, "POSTRIDER_DB="+o.URL), stdout, log
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	go func() { _, _ = io.Copy(screen, terminal) }() // Linux ends it with an error
	return cmd, screen, log
}

func TestLinkOnATerminalLogsIn(t *testing.T) {
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	var browsers []*client
	for range 2 { // two outboxes: a browser sends the cookies of each to both
		cmd, screen, log := onTerminal(t, incident.SQLite(t), "127.0.0.1:0", nil)
		var link []string
		programs.Eventually(t, "the link is printed", nil, func() error {
			link = regexp.MustCompile(`(http://\S+/)(login\S+token=(\w+))\s`).FindStringSubmatch(screen.String())
			return programs.Unless(link != nil, "%s%s", screen, log)
		})
		t.Cleanup(func() {
			_ = cmd.Wait() // the end of the test has killed it
			if strings.Contains(log.String(), link[3]) {
				t.Errorf("the log has the token: %s", log)
			}
		})
		c := visitor(t, link[1])
		c.browser = &http.Client{Jar: jar}
		c.page("", 401, "Log in")
		c.page(link[2]+"X", 401, "Invalid token")
		c.page(link[2], 200, "operator", "Log out")
		browsers = append(browsers, c)
	}
	for _, c := range browsers {
		c.api("GET /status", "", 200)
	}
}

func TestNoTokenIsCreatedForALog(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	code, out, said := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+o.URL), programs.Postrider, "dashboard", "--http", "127.0.0.1:0")
	if code != 2 || out != "" || !strings.Contains(said, "--token-file") {
		t.Errorf("without a terminal: %d %s%s", code, out, said)
	}
	file, err := os.Create(t.TempDir() + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	// The terminal of a container is its log, too.
	for address, stdout := range map[string]io.Writer{"127.0.0.1:0": file, "0.0.0.0:0": nil} {
		cmd, _, log := onTerminal(t, o, address, stdout)
		if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 2 || !strings.Contains(log.String(), "--token-file") {
			t.Errorf("on %s: %v %s", address, cmd.ProcessState, log)
		}
	}
}
