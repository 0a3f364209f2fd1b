package dashboard_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestOverviewListsSchedules(t *testing.T) {
	t.Parallel()
	const topic = "<script>alert(1)</script>"
	dir := t.TempDir()
	settings := "routes: [{name: jobs, topics: ['**'], to: stdout}]\nschedules:\n- {topic: '" + topic + "', cron: '@yearly', time_zone: Asia/Tokyo}\n"
	for i := range 99 {
		settings += fmt.Sprintf("- {topic: job-%d, cron: '@yearly'}\n", i)
	}
	file := filepath.Join(dir, "p.yaml")
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	d := deployment.New(t, "sqlite:"+filepath.Join(dir, "shop.db"))
	d.Run(0, "migrate up")
	d.Run(0, "relay --once --config "+file)
	d.Exec("UPDATE @cron SET reached = 0, last_run = 1000000 WHERE topic LIKE '<%'")
	d.Run(0, "status", topic, "and 80 more schedules")

	server := programs.Start(t, programs.Environment(t, "POSTRIDER_DB="+d.URL, programs.WithToken), d.Binary, "dashboard", "--http", "127.0.0.1:0")
	c := newClient(t, server.Said("url="))
	c.api("GET /status", "", 200, `"time_zone":"Asia/Tokyo"`, `"last_run_at"`, `"topic":"job-98"`, `"schedules_overdue"`)
	c.page("", 200, topic+"</a>", "Asia/Tokyo", " late</span>", "the next 20 of 100 schedules", "is overdue by")
	if _, page := c.do("GET", "", ""); strings.Contains(page, "<script>alert") {
		t.Errorf("the topic is not escaped: %s", page)
	}
}
