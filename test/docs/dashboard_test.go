package docs

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// Each dashboard starts, after the lines that prepare it. It listens on a free port of this machine alone.
// There is no terminal here, so a command without a login of its own gets a token.
func TestDashboardsStart(t *testing.T) {
	install(t, "openssl")
	s := newShop(t)
	s.enqueue(paidOrder)
	s.settle("payouts", "", outbox.StateSent)
	for _, b := range blocksIn(t, "sh") {
		if !strings.Contains(b.text, "postrider dashboard") {
			continue
		}
		preparation, _, _ := strings.Cut(b.text, "postrider dashboard")
		s.run(preparation)
		for _, command := range commandsOf(b.text) {
			if !strings.Contains(command, "--token-file") && !strings.Contains(command, "--user-header") {
				command = "env " + programs.WithToken + " " + command
			}
			dashboard := s.start(command + " --http 127.0.0.1:0")
			dashboard.Said("the dashboard is ready")
			dashboard.Stop()
		}
	}
}

// The page's requests find the failed message, and retry it.
func TestRequestsToTheAPI(t *testing.T) {
	install(t, "curl")
	s := newShop(t)
	s.enqueue(paidOrder)
	s.settle("orders", "timeout", outbox.StateFailed)
	s.run("echo " + programs.Token + " > token.txt")
	dashboard := s.start("postrider dashboard --token-file token.txt --http 127.0.0.1:0")
	address := dashboard.Said("url=")
	script := strings.NewReplacer("http://127.0.0.1:8090/", address, "curl ", "curl -q --silent --fail-with-body ").Replace(example(t, "sh", "/actions/ID/start"))
	lines := strings.Split(script, "\n")
	variable, find, count, start := lines[0]+"\n"+lines[1]+"\n", lines[2], lines[3], lines[4]

	s.run(variable+find, `"timeout"`)
	var action struct{ ID string }
	s.must(json.Unmarshal([]byte(s.run(variable+count)), &action))
	awaitPage(t, address+"api/v1/actions/"+action.ID, `"ready"`)
	s.run(variable + strings.Replace(start, "/ID/", "/"+action.ID+"/", 1))
	awaitPage(t, address+"api/v1/actions/"+action.ID, `"done"`)
	s.run("postrider audit", "the queue is fixed")
	dashboard.Stop()
}
