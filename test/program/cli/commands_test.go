package cli_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// sh runs a command that postrider has printed.
func sh(t *testing.T, command string) string {
	t.Helper()
	cmd := exec.Command("sh", "-c", command)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

// printed returns the commands in an output that begin like this.
func printed(t *testing.T, out, begin string) string {
	t.Helper()
	for line := range strings.Lines(out) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, begin) {
			return line
		}
	}
	t.Fatalf("no command begins with %q:\n%s", begin, out)
	return ""
}

// The commands that status, doctor and errors print run as they are printed.
func TestStatusAndDoctorPrintCommandsThatRun(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "it's here")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	db := "sqlite:" + filepath.Join(dir, "shop.db")
	sh(t, printed(t, world{}.run(t, "relay", "--db", db, "--to", "sqs://orders", "--http", "off").stderr.String(), "check the path")[len("check the path, or create the tables with: "):])
	s := newShop(t, db)
	p, _ := s.relay()
	s.put(outbox.Message{Topic: "orders", Payload: []byte("x")})
	s.awaitListed(1, "--state", "sent")
	file := write(t, dir, "p.yaml", "database: '"+strings.ReplaceAll(db, "'", "''")+"'\n")
	for _, flags := range [][]string{{"--db", db}, {"-c", file}} {
		for _, command := range []string{"status", "doctor"} {
			s.run("pause", "default")
			out := world{}.run(t, slices.Concat([]string{command}, flags)...).stdout.String()
			sh(t, printed(t, out, "postrider resume default"))
			if now := s.run("status"); strings.Contains(now, "PAUSED") {
				t.Errorf("%s: the command did not help:\n%s", command, now)
			}
		}
		for _, wrong := range [][]string{{"pause", "ordres"}, {"retry", "1/4711", "--yes"}} {
			sh(t, printed(t, world{}.run(t, slices.Concat(wrong, flags)...).stderr.String(), "postrider "))
		}
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// So do those of list, of /readyz and of the relay's log.
func TestListAndRelayPrintCommandsThatRun(t *testing.T) {
	t.Parallel()
	s := newShop(t, "sqlite:"+filepath.Join(t.TempDir(), "it's here.db"))
	settings := func(routes string) string { return write(t, t.TempDir(), "p.yaml", "routes: ["+routes+"]") }
	start := func(file string) (*process, string) {
		p := s.world().start(t, "relay", "--db", s.db, "--config", file, "--http", "127.0.0.1:0")
		return p, s.monitorOf(p)
	}
	old := `{name: shop, topics: [orders], to: "sqs://` + s.queue + `"}`
	p, monitor := start(settings(old))
	for range 3 {
		s.put(outbox.Message{Topic: "orders", Key: "-it's", Payload: []byte("x")})
	}
	s.awaitListed(3, "--state", "sent")

	const more = "there may be more: "
	page := s.run("list", "--state", "sent,failed", "--route", "shop", "--key=-it's", "--since", "2h", "--limit", "2")
	rest := sh(t, printed(t, page, more)[len(more):])
	if strings.Count(rest, " sent ") != 1 || strings.Contains(rest, more) {
		t.Errorf("the command of\n%s\nlists\n%s", page, rest)
	}

	s.run("pause", "shop")
	const paused = "resume it with: "
	await(t, monitor+"/readyz", 200, paused)
	_, notes := get(t, monitor+"/readyz")
	_, resume, _ := strings.Cut(strings.TrimSpace(notes), paused)
	if sh(t, resume); strings.Contains(s.run("status"), "PAUSED") {
		t.Errorf("%s does not resume it", resume)
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)

	s.run("pause", "shop")
	p, _ = start(settings(strings.Replace(old, "shop", "new, continue: shop", 1)))
	p.awaitLog("route continues from the old name's position")
	if list := s.run("route", "list"); !strings.Contains(list, "new (was shop)") || !strings.Contains(s.run("status"), "PAUSED") {
		t.Errorf("the renamed route is not listed with both names, or not paused:\n%s", list)
	}
	world{}.run(t, "route", "remove", "new", "--db", s.db).wantExit(2, "It is the same route as shop")
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// A path that is mistyped leads to no new outbox.
func TestStatusAndDoctorOfNoSQLiteFile(t *testing.T) {
	t.Parallel()
	const create = "postrider migrate up --db sqlite:shpo.db"
	for _, args := range [][]string{{"status"}, {"list"}, {"relay", "--to", "sqs://orders", "--http", "off"}} {
		world{}.run(t, append(args, "--db", "sqlite:shpo.db")...).wantExit(2, "sqlite:shpo.db: the file does not exist", "check the path, or create the tables with: "+create)
	}
	r := diagnose(t, "sqlite:shpo.db").want(t, "file", "error", "the SQLite file does not exist")
	if len(r.Mend) != 2 || r.Mend[1] != create {
		t.Errorf("%+v", r)
	}
}
