package config

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/relay"
)

// files is a ReadFile that knows only these.
func files(content map[string]string) func(string) ([]byte, error) {
	return func(name string) ([]byte, error) {
		text, ok := content[name]
		if !ok {
			return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
		}
		return []byte(text), nil
	}
}

func load(t *testing.T, yaml string, env ...string) *Config {
	t.Helper()
	c, err := Load(Input{Environ: env, ReadFile: files(map[string]string{DefaultFile: yaml}), Database: true})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

const everything = `
database: ${DATABASE_URL}
schema: postrider
source: wal                      # auto | wal | poll
wal: {slot: shop_1, publication: "the shop's", max_retained: 512MiB}
lease: 15s
max_poll_interval: 100ms
http: 127.0.0.1:8080
retention: {sent: 0s, failed: 720h}
limits: {in_flight_bytes: 64MiB, in_flight_messages: 10000, parked_pending: 200000, connections: 8, server_connections: 0}
log_format: json
log_level: debug
dashboard:
  http: 127.0.0.1:9000
  in_relay: false
  read_only: true
  max_age: 5m
  hide_payloads: orders, audit
  token: token-of-operators
  viewer_token: token-of-the-viewers
  user_header: X-User
  proxies: 10.0.0.0/8
  operators: anna
routes:
  - name: orders
    topics: [orders, "billing.*"]
    to: sqs://orders
    start: beginning
    order: key
    encoding: raw
    retry: {max_attempts: 10, initial: 1s, factor: 2, max: 5m, jitter: 0.2}
    on_failure: release
    inbox_retention: keep
    rate: 0
    concurrency: 8
    receipts: false
    delete_printed: false
  - name: audit
    topics: ["**"]
    to: sqs://audit-{topic}.fifo
    start: now
    order: none
    encoding: base64
    format: cloudevents
    content_mode: structured
    json_data: true
    dataref: true
    source_uri: /shop
    large_payloads: {to: s3://shop/large, above: 1MiB, keep: keep}
    consumers: [{name: billing, inbox: "postgres://h/billing", inbox_schema: events, inbox_retention: 720h, topics: [orders], ignore: [refunded], since: "2026-11-30T16:00:00Z"}]
    on_failure: hold
    inbox_retention: 168h
    rate: 12.5
    total_rate: 20
    tenant_header: tenant
    fair_queue: false
    continue: default
    publish_timeout: 3s
schedules: [{topic: cleanup, cron: "0 3 * * *", time_zone: Europe/Berlin, type: nightly}]
`

func TestEverySettingOfTheFile(t *testing.T) {
	c := load(t, everything, "DATABASE_URL=postgres://shop:pw@db.example/orders")
	if got := c.Database.URL.Reveal(); got != "postgres://shop:pw@db.example/orders" {
		t.Errorf("URL = %q", got)
	}
	if got := c.Database.String(); got != "postgres://shop@db.example:5432/orders" {
		t.Errorf("shown as %q", got)
	}
	retry := Retry{MaxAttempts: 10, Initial: time.Second, Factor: 2, Max: 5 * time.Minute, Jitter: 0.2}
	want := &Config{
		Dashboard: Dashboard{
			HTTP: "127.0.0.1:9000", ReadOnly: true, MaxAge: 5 * time.Minute, HidePayloads: []string{"orders", "audit"},
			Token: NewSecret("token-of-operators"), ViewerToken: NewSecret("token-of-the-viewers"),
			UserHeader: "X-User", Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, Operators: []string{"anna"},
		},
		File: DefaultFile, Database: c.Database, Schema: "postrider", Source: "wal", Lease: 15 * time.Second, MaxPollInterval: 100 * time.Millisecond,
		WAL:  WAL{Slot: "shop_1", Publication: "the shop's", MaxRetained: 512 << 20},
		HTTP: "127.0.0.1:8080", HTTPSet: true, RetentionSet: true, ParkedPendingSet: true, MaxPollIntervalSet: true,
		Retention: relay.Retention{Sent: 1, Failed: 720 * time.Hour},
		Limits:    Limits{InFlightBytes: 64 << 20, InFlightMessages: 10000, ParkedPending: 200000, Connections: 8},
		Log:       Log{Format: "json", Level: "debug"},
		Routes: []Route{{
			Name: "orders", Topics: []string{"orders", "billing.*"}, To: Destination{"sqs", "orders"},
			Start: "beginning", Order: "key", Encoding: "raw", OnFailure: "release", Retry: retry, MaxAttemptsSet: true, RetrySet: true, InboxRetention: relay.Keep,
			Concurrency: 8, PublishTimeout: 7500 * time.Millisecond, At: "postrider.yaml:25:5",
		}, {
			Name: "audit", Topics: []string{"**"}, To: Destination{"sqs", "audit-{topic}.fifo"},
			Start: "now", Continue: "default", Order: "none", Encoding: "base64", OnFailure: "hold", Retry: retry, InboxRetention: 168 * time.Hour, Rate: 12.5, TotalRate: 20, TenantHeader: "tenant",
			Concurrency: 8, PublishTimeout: 3 * time.Second, Format: "cloudevents", ContentMode: "structured", SourceURI: "/shop", JSONData: true, DataRef: true,
			Consumers: []Consumer{{
				Name: "billing", Inbox: NewSecret("postgres://h/billing"), InboxSchema: "events", InboxRetention: 720 * time.Hour,
				Topics: []string{"orders"}, Ignore: []string{"refunded"}, Since: time.Date(2026, 11, 30, 16, 0, 0, 0, time.UTC),
			}},
			LargePayloads: LargePayloads{To: "s3://shop/large", Above: 1 << 20, Keep: relay.Keep}, At: "postrider.yaml:38:5",
		}},
		Schedules: []relay.Schedule{{Topic: "cleanup", Cron: "0 3 * * *", TimeZone: "Europe/Berlin", Type: "nightly"}},
	}
	if diff := cmp.Diff(want, c, samePrefix, cmp.AllowUnexported(Database{}, Secret{})); diff != "" {
		t.Error(diff)
	}
}

func TestDefaults(t *testing.T) {
	c := load(t, "database: sqlite:shop.db\n")
	want := &Config{
		Dashboard: defaultDashboard,
		File:      DefaultFile, Database: Database{Kind: SQLite, Path: "shop.db", shown: "sqlite:shop.db"},
		Schema: "postrider", Source: "auto", WAL: WAL{MaxRetained: 1 << 30}, Lease: 15 * time.Second, MaxPollInterval: 250 * time.Millisecond, HTTP: "127.0.0.1:8080",
		Retention: relay.Retention{Sent: 24 * time.Hour, Failed: relay.Keep},
		Limits:    Limits{InFlightBytes: 64 << 20, InFlightMessages: 10000, ParkedPending: 100000, Connections: 8},
		Log:       Log{Format: "text", Level: "info"},
	}
	if diff := cmp.Diff(want, c, cmp.AllowUnexported(Database{}, Secret{})); diff != "" {
		t.Error(diff)
	}
}

func TestFlagBeatsVariableBeatsFile(t *testing.T) {
	in := Input{
		ReadFile: files(map[string]string{"p.yaml": "database: sqlite:file.db\nlease: 11s\nschema: file\nlog_level: debug\nlimits: {connections: 3}\n"}),
		Environ:  []string{"POSTRIDER_CONFIG=p.yaml", "POSTRIDER_LEASE=12s", "POSTRIDER_DB=postgres://h/env", "POSTRIDER_LIMITS_CONNECTIONS=4", "POSTRIDER_LOG_LEVEL="},
		Flags:    map[string]string{"lease": "13s", "limits.connections": "5"},
	}
	c, err := Load(in)
	if err != nil {
		t.Fatal(err)
	}
	if c.Lease != 13*time.Second || c.Schema != "file" || c.Limits.Connections != 5 || c.Database.Kind != Postgres {
		t.Errorf("got %+v", c)
	}
	if c.Log.Level != "debug" {
		t.Error("an empty variable overrode the file")
	}
	in.Flags = nil
	if c, err = Load(in); err != nil || c.Lease != 12*time.Second || c.Limits.Connections != 4 {
		t.Errorf("without flags: %+v, %v", c, err)
	}
}

func TestShortForm(t *testing.T) {
	c, err := Load(Input{
		Flags:    map[string]string{"database": "sqlite:shop.db", "to": "sqs://orders", "lease": "3s"},
		ReadFile: files(nil), Database: true, Routes: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Routes) != 1 || c.Routes[0].Name != "default" || c.Routes[0].Topics[0] != "**" || c.Routes[0].To.String() != "sqs://orders" {
		t.Errorf("routes: %+v", c.Routes)
	}
	if got := c.Routes[0].PublishTimeout; got != 1500*time.Millisecond {
		t.Errorf("a lease of 3s leaves %s for publishing, not 1.5s", got)
	}
}

// A webhook has a timeout of its own. Only an explicit publish_timeout adds a limit, of any length.
func TestPublishTimeoutOfAWebhook(t *testing.T) {
	const to = "https://shop.example/hook#signed=false"
	file := func(more string) Input {
		return Input{ReadFile: files(map[string]string{DefaultFile: "routes: [{name: a, topics: [a], to: '" + to + "'" + more + "}]"})}
	}
	for name, c := range map[string]struct {
		in   Input
		want time.Duration
	}{
		"flag":     {Input{Flags: map[string]string{"to": to}, ReadFile: files(nil)}, 0},
		"file":     {file(""), 0},
		"explicit": {file(", publish_timeout: 2m"), 2 * time.Minute},
	} {
		if got, err := Load(c.in); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got.Routes[0].PublishTimeout != c.want {
			t.Errorf("%s: %v, want %v", name, got.Routes[0].PublishTimeout, c.want)
		}
	}
}

func TestDatabaseFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(name, []byte("postgres://shop:pw@h/orders\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(Input{Flags: map[string]string{"database_file": name}, Environ: []string{"POSTRIDER_DATABASE=sqlite:weaker.db"}})
	if err != nil {
		t.Fatal(err)
	}
	if c.Database.URL.Reveal() != "postgres://shop:pw@h/orders" {
		t.Errorf("read %q", c.Database.URL.Reveal())
	}
}

// A variable's value is text: nothing in it becomes YAML, another variable, or
// another type.
func TestSubstitutionHappensAfterParsing(t *testing.T) {
	hostile := "x, lease: 1s, routes: [${HOME}]}"
	c := load(t, "database: sqlite:${P}\nschema: \"postrider\"\nlimits: {connections: \"${N}\"}\n", "P=a b: c, $$ ${HOME} \"'", "HOME=/root", "N=4")
	if c.Database.Path != `a b: c, $$ ${HOME} "'` || c.Limits.Connections != 4 {
		t.Errorf("got %q, %d", c.Database.Path, c.Limits.Connections)
	}
	c = load(t, "database: sqlite:${P}\n", "P="+hostile)
	if c.Database.Path != hostile || c.Lease != defaults.Lease || len(c.Routes) != 0 {
		t.Errorf("the value became structure: %+v", c)
	}
	c = load(t, "database: sqlite:a$$b$${C}$d$\n")
	if c.Database.Path != "a$b${C}$d$" {
		t.Errorf("escapes: %q", c.Database.Path)
	}
}

func TestAliasForAWholeValue(t *testing.T) {
	c := load(t, `
database: sqlite:x
routes:
  - {name: a, topics: &all ["**"], to: sqs://a, retry: &r {max_attempts: 3}}
  - {name: b, topics: *all, to: sqs://b, retry: *r}
`)
	if len(c.Routes) != 2 || c.Routes[1].Retry.MaxAttempts != 3 || c.Routes[1].Topics[0] != "**" {
		t.Errorf("%+v", c.Routes)
	}
}

func TestWarnsOfNearMisses(t *testing.T) {
	c := load(t, "database: sqlite:x\n", "POSTRIDER_LAESE=3s", "POSTRIDER_SERVICE_HOST=10.0.0.1", "POSTRIDER_PORT=tcp://10.0.0.1:80", "POSTRIDER_LEASE=9s", "LEASE=1s")
	if len(c.Warnings) != 1 || c.Warnings[0].String() != "POSTRIDER_LAESE: is not a setting; did you mean POSTRIDER_LEASE?" {
		t.Errorf("warnings: %v", c.Warnings)
	}
}

// Without the setting, the dashboard would show more, or allow more, than was asked for.
func TestRefusesMisspelledDashboardSettings(t *testing.T) {
	for want, in := range map[string]Input{
		"did you mean POSTRIDER_DASHBOARD_READ_ONLY?":     {Environ: []string{"POSTRIDER_DASHBOARD_READONLY=true"}},
		"did you mean POSTRIDER_DASHBOARD_HIDE_PAYLOADS?": {Environ: []string{"POSTRIDER_DASHBOARD_HIDE_PAYLOAD=payouts"}},
		`Flags["dashboard.read-only"]: is not a setting`:  {Flags: map[string]string{"dashboard.read-only": "true"}},
	} {
		in.File = os.DevNull
		if _, err := Load(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	// Kubernetes makes these for a service named postrider-dashboard.
	load(t, "database: sqlite:x\n", "POSTRIDER_DASHBOARD_PORT=tcp://10.0.0.1:80", "POSTRIDER_DASHBOARD_SERVICE_HOST=10.0.0.1")
}

// Without the setting, the relay would delete messages that the program wants to keep.
func TestRefusesUnknownFlags(t *testing.T) {
	_, err := Load(Input{File: os.DevNull, Flags: map[string]string{"to": "stdout:", "route": "a", "lease": "9s", "retention-sent": "keep"}})
	invalid, ok := errors.AsType[*Error](err)
	if !ok || len(invalid.Problems) != 1 || !strings.HasPrefix(invalid.Problems[0].String(), `Flags["retention-sent"]: is not a setting; `) {
		t.Errorf("got %v", err)
	}
}

func TestDatabaseForms(t *testing.T) {
	t.Setenv("PGUSER", "env-user")
	for text, shown := range map[string]string{
		"postgres://shop:pw@h:6432/orders?sslmode=disable": "postgres://shop@h:6432/orders",
		"postgresql://h/orders":                            "postgres://env-user@h:5432/orders",
		"postgres:///orders?host=/var/run/postgresql":      "postgres://env-user@/orders?host=/var/run/postgresql",
		"postgres://u:pw@%2Ftmp%2Fsock/orders":             "postgres://u@/orders?host=/tmp/sock",
		"postgres://%2ftmp:6432/orders?sslmode=disable":    "postgres://env-user@/orders?host=/tmp",
		"postgres://a%40b:p%2Fw@[::1]/o":                   "postgres://a%40b@[::1]:5432/o",
		"sqlite:shop.db":                                   "sqlite:shop.db",
		"sqlite:./data/../shop.db":                         "sqlite:shop.db",
		"sqlite:/var/lib/shop.db":                          "sqlite:/var/lib/shop.db",
		"sqlite:///var/lib/shop.db":                        "sqlite:/var/lib/shop.db",
	} {
		d, err := ParseDatabase(text)
		if err != nil || d.String() != shown {
			t.Errorf("%s: %q, %v; want %q", text, d, err, shown)
		}
	}
	for _, text := range []string{"", "shop.db", "oracle://h/x", "postgres:h", "postgres://u:p@h:x/d", "sqlite:", "sqlite://", "sqlite://shop.db",
		"sqlite::memory:", "sqlite:dir/", "sqlite:a?mode=ro", "host=h dbname=x", "postgres://h/d?sslmode=perhaps", "postgres://u:12/x@h/d", "postgres://u:1#2@h/d"} {
		d, err := ParseDatabase(text)
		if err == nil {
			t.Errorf("%s was taken: %s", text, d)
		}
		if _, ok := errors.AsType[*Error](err); err != nil && !ok {
			t.Errorf("%s: error is %T", text, err)
		}
	}
}

func TestUnits(t *testing.T) {
	for s, want := range map[string]ByteSize{"0B": 0, "1B": 1, "64MiB": 64 << 20, "1kB": 1000, "3TiB": 3 << 40, "9223372036854775807B": 1<<63 - 1} {
		if got, err := parseByteSize(s); got != want || err != nil {
			t.Errorf("%s = %d, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "64", "MiB", "-1B", "+1B", "1.5MiB", "1,5MiB", "1Mb", "1M", "1 MiB", "1mib", "1MB1", "9223372036854775808B", "9223372036854775807KiB", "1_0B", "0x1B"} {
		if got, err := parseByteSize(s); err == nil {
			t.Errorf("%q was taken for %d", s, got)
		}
	}
	for s, want := range map[string]time.Duration{"15s": 15 * time.Second, "1h30m": 90 * time.Minute, "1.5s": 1500 * time.Millisecond, "0s": 0, "2ms": 2 * time.Millisecond, "1.5d1h": 37 * time.Hour} {
		if got, err := ParseDuration(s); got != want || err != nil {
			t.Errorf("%s = %s, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "15", "0", "-1s", "+1s", "s", "1 s", "1w", "15S", "1s 2s", "99999999999h", "106752d", "106751d24h", ".5s", "1.s"} {
		if got, err := ParseDuration(s); err == nil {
			t.Errorf("%q was taken for %s", s, got)
		}
	}
}

func TestRedact(t *testing.T) {
	for in, want := range map[string]string{
		"":                                     "",
		"dial tcp 127.0.0.1:5432: refused":     "dial tcp 127.0.0.1:5432: refused",
		"parse postgres://u:p@h/d: bad":        "parse postgres://[redacted]@h/d: bad",
		"a://x:y z@h, b://u:p@q@h":             "a://[redacted]@h",
		"to postgres://shop@h:5432/d: refused": "to postgres://shop@h:5432/d: refused",
		"postgres://u:p://q@h":                 "postgres://[redacted]@h",
		"newbroker://t0ken@h":                  "newbroker://[redacted]@h",
		"user=u password='a b' host=h":         "user=u password=[redacted] host=h",
		"https://h/?token=abc&x=1":             "https://h/?token=[redacted]&x=1",
		"password authentication failed for u": "password authentication failed for u",
	} {
		if got := Redact(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

// The route that --to makes can have a name that a later file keeps.
func TestTheRouteOfTo(t *testing.T) {
	for name, want := range map[string]string{"": "default", "orders": "orders"} {
		in := Input{Flags: map[string]string{"database": "sqlite:shop.db", "to": "sqs://orders"}, Routes: true}
		if name != "" {
			in.Flags["route"] = name
		}
		if c, err := Load(in); err != nil || len(c.Routes) != 1 || c.Routes[0].Name != want {
			t.Errorf("--route %q: %+v, %v", name, c, err)
		}
	}
	for want, in := range map[string]Input{
		"--to is missing":             {Flags: map[string]string{"route": "orders"}},
		"is not a name":               {Flags: map[string]string{"route": "or ders", "to": "sqs://orders"}},
		"is the name of the route at": {ReadFile: files(map[string]string{"postrider.yaml": "routes:\n- {name: a, topics: [a], to: sqs://a}\n- {name: b, topics: [a], to: sqs://a, continue: a}\n"})},
		"is not the name of":          {ReadFile: files(map[string]string{"postrider.yaml": "routes:\n- {name: a, topics: [a], to: sqs://a, continue: \"o o\"}\n"})},
	} {
		if _, err := Load(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

// A route that CheckRoute refuses may be kept, unless there is another problem.
func TestKeepRefused(t *testing.T) {
	in := Input{
		Flags:      map[string]string{"to": "sqs://orders"},
		ReadFile:   func(string) ([]byte, error) { return nil, fs.ErrNotExist },
		CheckRoute: func(*Route) error { return errors.New("no such region") },
	}
	for _, c := range []struct {
		keep  bool
		lease string
		want  []string
	}{
		{false, "15s", []string{"no such region"}},
		{true, "15s", nil},
		{true, "15", []string{"has no unit", "no such region"}},
	} {
		in.KeepRefused, in.Flags["lease"] = c.keep, c.lease
		loaded, err := Load(in)
		if (err == nil) != (c.want == nil) || err == nil && len(loaded.Routes) != 1 {
			t.Errorf("%+v: %v, %v", c, loaded, err)
		}
		for _, want := range c.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}

func TestPathOfSQLiteMayHaveTheSignsOfAURL(t *testing.T) {
	for _, name := range []string{"C#", "why?", "a?b=c#d", "100% %41"} {
		dir := filepath.Join(t.TempDir(), name)
		path := filepath.Join(dir, "shop.db")
		if _, err := ParseDatabase("sqlite:" + path); (err != nil) != strings.ContainsAny(name, "?#") {
			t.Errorf("%s, before its folder exists: %v", path, err)
		}
		if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(dir+".db", nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{path, dir + ".db"} {
			if d, err := ParseDatabase("sqlite:" + path); err != nil || d.Path != path {
				t.Errorf("%s: got %q, %v", path, d.Path, err)
			}
		}
		for _, parameters := range []string{"?mode=ro", "#main", "?modeof=/var/other.db"} {
			if _, err := ParseDatabase("sqlite:" + path + parameters); err == nil {
				t.Errorf("%s was taken as a path", path+parameters)
			}
		}
	}
}
