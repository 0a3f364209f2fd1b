package fleet

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/programs"
)

func wantLines(t *testing.T, said string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)^` + pattern).MatchString(said) {
			t.Errorf("no line begins with %s:\n%s", pattern, said)
		}
	}
}

func TestCommandsForAFleet(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, time.Minute)
	one := r.relay()
	r.flows("at first", r.names...)
	wantLines(t, r.command(0, "status"), `team000  .*1 route, 1 relay`, `team001  .*1 route, 1 relay`)
	wantLines(t, r.command(0, "migrate", "status"), `team000  version \d+, up to date`, `team001  version \d+, up to date`)
	wantLines(t, r.command(0, "doctor"), `team000  0 errors`, `team001  0 errors`, `ok +server 127.0.0.1:\d+  the fleet needs 4 connections for 2 databases and 1 relay`)

	r.write("broken", "postgres://user:hunter2/x@host")
	r.write("gone", r.server.URL("gone"))
	wantLines(t, r.command(1, "pause", "all"), `team000  route all paused`, `team001  route all paused`, `broken   ERROR: its file`, `gone     ERROR: cannot connect`,
		`postrider: problems in 2 of 4 databases: broken, gone`, `  postrider pause all --config \S+ --db broken`)
	var all struct {
		Databases []struct {
			Name, Error string
			ExitCode    int `json:"exit_code"`
			Result      map[string]any
		}
	}
	var single map[string]any
	must(t, json.NewDecoder(strings.NewReader(r.command(1, "pause", "all", "--json"))).Decode(&all))
	must(t, json.NewDecoder(strings.NewReader(r.command(0, "pause", "all", "--json", "--db", "team001"))).Decode(&single))
	if d := all.Databases; len(d) != 4 || d[1].Name != "gone" || d[1].ExitCode != 3 || d[1].Error == "" || d[3].ExitCode != 0 || !reflect.DeepEqual(d[3].Result, single) {
		t.Errorf("the JSON is %+v, and for one database %v", d, single)
	}
	wantLines(t, r.command(1, "resume", "all"), `team000  route all resumed`, `team001  route all resumed`)
	one.Stop()

	// The first database in order is frozen. The other lines come before its own.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	r.write("asleep", "postgres://user:hunter2@"+silent.Addr().String()+"/db?connect_timeout=600")
	status := programs.Start(t, programs.Environment(t), programs.Postrider, "status", "--config", r.settings)
	status.End(0)
	status.Said("team001 ")
	r.lookAtDashboard()
	must(t, silent.Close())
	if code, said := status.Code(), status.Output.String(); code != 1 || strings.Index(said, "asleep   ERROR") < strings.Index(said, "team001 ") || strings.Contains(said, "hunter2") {
		t.Errorf("exit code %d:\n%s", code, said)
	}
}

func (r *rig) lookAtDashboard() {
	t := r.t
	const token, viewers = "the-token-of-operators", "the-token-of-viewers"
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "token")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	p := programs.Start(t, programs.Environment(t), programs.Postrider, "dashboard", "--config", r.settings, "--http", "127.0.0.1:0", "--token-file", file(token), "--viewer-token-file", file(viewers))
	base := p.Said(" url=")
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := &http.Client{Jar: jar}
	shows := func(method, path, body string, code int, texts ...string) {
		t.Helper()
		programs.Eventually(t, path+" answers", nil, func() error {
			request, err := http.NewRequest(method, base+path, strings.NewReader(body))
			must(t, err)
			request.Header.Set("Content-Type", map[bool]string{true: "application/json", false: "application/x-www-form-urlencoded"}[body == "{}"])
			answer, err := browser.Do(request)
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			page, _ := io.ReadAll(answer.Body) // the checks below need all of it
			fine := answer.StatusCode == code && !strings.Contains(string(page), "hunter2")
			for _, text := range texts {
				fine = fine && strings.Contains(string(page), text)
			}
			return programs.Unless(fine, "%s: %s", answer.Status, page)
		})
	}
	login := func(token string) {
		shows("POST", "login", url.Values{"name": {"anna"}, "token": {token}}.Encode(), 200, "All databases")
	}
	shows("GET", "", "", 401, "Log in")
	shows("GET", "db/team001/routes", "", 401, "Log in")
	shows("GET", "db/team001/api/v1/status", "", 401, "token is missing")
	login(viewers)
	shows("GET", "", "", 200, `href="db/team001/"`, `href="db/asleep/"`, "1 route", "cannot connect", "has no usable URL")
	shows("GET", "db/team001/routes", "", 200, "team001", "anna · viewer", `href="../../"`)
	shows("GET", "db/nobody/", "", 404)
	shows("GET", "db/gone/", "", 503, "cannot connect")
	shows("POST", "db/team001/api/v1/routes/all/pause", "{}", 403)
	login(token)
	shows("POST", "db/team001/api/v1/routes/all/pause", "{}", 200)
	wantLines(t, r.command(0, "audit", "--db", "team001"), `\d+ +\S+ +anna +pause`)
	programs.Eventually(t, "the dashboard gives its connections back", nil, func() error {
		open := r.connections()
		return programs.Unless(len(open) == 0, "%v", open)
	})
	p.Stop()
}
