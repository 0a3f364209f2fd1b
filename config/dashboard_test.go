package config

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var defaultDashboard = Dashboard{HTTP: "127.0.0.1:8090", InRelay: true, MaxAge: time.Minute}

var samePrefix = cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })

func TestDashboardLists(t *testing.T) {
	d := load(t, "database: sqlite:a\ndashboard: {hide_payloads: [a, '${B}'], operators: [], user_header: X-User, proxies: [10.0.0.7, 'fd00::/8']}", "B=b").Dashboard
	if got := fmt.Sprint(d.HidePayloads, d.Operators, d.Proxies); got != "[a b] [] [10.0.0.7/32 fd00::/8]" {
		t.Error(got)
	}
}

func TestTokenFromAFile(t *testing.T) {
	c, err := Load(Input{Flags: map[string]string{"dashboard.token_file": "token"}, ReadFile: files(map[string]string{"token": "\ufeff0123456789012345 \r\n"})})
	if err != nil || c.Dashboard.Token.Reveal() != "0123456789012345" || strings.Contains(fmt.Sprintf("%+v", c), "01234") {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestWrongDashboardSettings(t *testing.T) {
	for settings, want := range map[string]string{
		"token: hunter2":                      "fewer than 16",
		"token:":                              "is empty",
		"token: [hunter2]":                    "is empty",
		"token_file: missing":                 "name a file that can be read",
		"token: hunter2, token_file: missing": "keep one of the two",
		"token: hunter2hunter2hunter2, viewer_token: hunter2hunter2hunter2": "the same",
		"user_header: X-User":                      "needs dashboard.proxies",
		"user_header: 'X-User: a', proxies: '::1'": "not the name of a header",
		"user_header: X-User, proxies: [nginx]":    "not an address",
		"operators: [anna]":                        "user_header: is missing",
		"hide_payloads: 'payouts,'":                "has an empty entry",
		"read_only: perhaps":                       "true or false",
		"http: off":                                "in_relay",
	} {
		_, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: "dashboard: {" + settings + " }"})})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: want %q and no secret: %v", settings, want, err)
		}
	}
}

func TestDashboardFlagsInCommands(t *testing.T) {
	for section, want := range map[string]string{"": "postrider relay --dashboard-read-only=true", "dashboard": "postrider relay"} {
		c, err := Load(Input{Section: section, Flags: map[string]string{"dashboard.read_only": "true"}, ReadFile: files(nil)})
		if err != nil || c.Command("relay") != want {
			t.Errorf("want %q: %+v, %v", want, c, err)
		}
	}
}
