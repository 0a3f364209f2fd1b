package config

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"github.com/postrider/postrider/relay"
)

func retained(d time.Duration) string {
	if d == relay.Keep {
		return "keep"
	}
	return d.String()
}

// render writes c as a file that Load reads as c again.
func render(t interface{ Fatal(...any) }, c *Config) string {
	plain := func(s string) string { return strings.ReplaceAll(s, "$", "$$") }
	top := map[string]any{
		"schema": plain(c.Schema), "source": c.Source, "lease": c.Lease.String(), "max_poll_interval": c.MaxPollInterval.String(),
		"retention": map[string]any{"sent": retained(c.Retention.Sent), "failed": retained(c.Retention.Failed)},
		"limits": map[string]any{
			"in_flight_bytes": c.Limits.InFlightBytes.String(), "in_flight_messages": c.Limits.InFlightMessages, "parked_pending": c.Limits.ParkedPending, "connections": c.Limits.Connections,
		},
		"log_format": c.Log.Format, "log_level": c.Log.Level,
	}
	if !c.MaxPollIntervalSet {
		delete(top, "max_poll_interval")
	}
	if !c.ParkedPendingSet {
		delete(top["limits"].(map[string]any), "parked_pending")
	}
	if c.Database.Kind != SQLite && c.Database.Kind != MySQL {
		wal := map[string]any{"max_retained": c.WAL.MaxRetained.String()}
		for key, name := range map[string]string{"slot": c.WAL.Slot, "publication": c.WAL.Publication} {
			if name != "" {
				wal[key] = plain(name)
			}
		}
		top["wal"] = wal
	}
	switch c.Database.Kind {
	case Postgres, MySQL:
		top["database"] = plain(c.Database.URL.Reveal())
	case SQLite:
		top["database"] = plain("sqlite:" + c.Database.Path)
	}
	if c.DirectDatabase.Kind == Postgres {
		top["direct_database"] = plain(c.DirectDatabase.URL.Reveal())
	}
	switch {
	case c.HTTPSet && c.HTTP == "":
		top["http"] = "off"
	case c.HTTPSet:
		top["http"] = plain(c.HTTP)
	}
	d := &c.Dashboard
	dashboard := map[string]any{"http": plain(d.HTTP), "in_relay": d.InRelay, "read_only": d.ReadOnly, "max_age": d.MaxAge.String(), "proxies": d.Proxies}
	for key, text := range map[string]string{
		"token": d.Token.Reveal(), "viewer_token": d.ViewerToken.Reveal(), "user_header": d.UserHeader,
		"operators": strings.Join(d.Operators, ","), "hide_payloads": strings.Join(d.HidePayloads, ","),
	} {
		if text != "" {
			dashboard[key] = plain(text)
		}
	}
	top["dashboard"] = dashboard
	var routes []any
	for _, r := range c.Routes {
		var topics []string
		for _, topic := range r.Topics {
			topics = append(topics, plain(topic))
		}
		route := map[string]any{
			"name": r.Name, "topics": topics, "to": plain(r.To.URL()), "order": r.Order, "encoding": r.Encoding, "fair_queue": r.FairQueue,
			"receipts": r.Receipts, "delete_printed": r.DeletePrinted, "on_failure": r.OnFailure, "inbox_retention": retained(r.InboxRetention), "rate": r.Rate, "total_rate": r.TotalRate, "concurrency": r.Concurrency, "publish_timeout": r.PublishTimeout.String(),
			"retry": map[string]any{
				"max_attempts": r.Retry.MaxAttempts, "initial": r.Retry.Initial.String(), "factor": r.Retry.Factor,
				"max": r.Retry.Max.String(), "jitter": r.Retry.Jitter,
			},
		}
		if r.Start != "" {
			route["start"] = r.Start
		}
		if large := r.LargePayloads; large.To != "" {
			keys := map[string]any{"to": plain(large.To), "above": large.Above.String(), "keep": retained(large.Keep)}
			for key, value := range map[string]string{"region": large.Region, "encryption": large.Encryption, "kms_key": large.KMSKey} {
				if value != "" {
					keys[key] = plain(value)
				}
			}
			route["large_payloads"] = keys
		}
		var consumers []any
		for _, c := range r.Consumers {
			var topics []string
			for _, topic := range c.Topics {
				topics = append(topics, plain(topic))
			}
			keys := map[string]any{"name": plain(c.Name), "inbox": plain(c.Inbox.Reveal()), "topics": topics, "since": c.Since.Format(time.RFC3339Nano)}
			var ignore []string
			for _, eventType := range c.Ignore {
				ignore = append(ignore, plain(eventType))
			}
			if ignore != nil {
				keys["ignore"] = ignore
			}
			if c.InboxSchema != "" {
				keys["inbox_schema"] = plain(c.InboxSchema)
			}
			if c.InboxRetention != r.InboxRetention {
				keys["inbox_retention"] = retained(c.InboxRetention)
			}
			consumers = append(consumers, keys)
			route["consumers"] = consumers
		}
		if !r.MaxAttemptsSet {
			delete(route["retry"].(map[string]any), "max_attempts")
		}
		if !r.RetrySet {
			delete(route, "retry")
		}
		if r.PublishTimeout == 0 {
			delete(route, "publish_timeout")
		}
		if r.Continue != "" {
			route["continue"] = r.Continue
		}
		for key, value := range map[string]string{"format": r.Format, "content_mode": r.ContentMode, "source_uri": r.SourceURI, "tenant_header": r.TenantHeader} {
			if value != "" {
				route[key] = plain(value)
			}
		}
		if r.Format != "" {
			route["json_data"], route["dataref"] = r.JSONData, r.DataRef
		}
		routes = append(routes, route)
	}
	if routes != nil {
		top["routes"] = routes
	}
	var schedules []any
	for _, s := range c.Schedules {
		schedule := map[string]any{"topic": plain(s.Topic), "cron": s.Cron, "time_zone": s.TimeZone}
		if s.Type != "" {
			schedule["type"] = plain(s.Type)
		}
		schedules = append(schedules, schedule)
	}
	if schedules != nil {
		top["schedules"] = schedules
	}
	data, err := yaml.Dump(top)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func sameAgain(t interface {
	Fatal(...any)
	Fatalf(string, ...any)
}, c *Config) {
	text := render(t, c)
	again, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: text})})
	if err != nil {
		t.Fatalf("written and not read: %v\n%s", err, text)
	}
	for i := range again.Routes {
		again.Routes[i].At = c.Routes[i].At
	}
	again.File, again.Warnings = c.File, c.Warnings
	if diff := cmp.Diff(c, again, samePrefix, cmp.AllowUnexported(Database{}, Secret{})); diff != "" {
		t.Fatalf("%s\n%s", diff, text)
	}
}

// FuzzLoad: no file makes Load panic; what it refuses it explains, in places
// that exist; what it takes it takes again when it is written out.
func FuzzLoad(f *testing.F) {
	f.Add(everything, "postgres://shop:pw@h/orders")
	f.Add("database: ${V}\nhttp: off\nroutes: [{name: a, topics: [\"*\"], to: \"sqs://a-${V}\"}]", "x")
	f.Add("routes: &a [*a]\n", "")
	f.Add("a: [1\n", "$$")
	f.Add("? [a]\n: !!str 5\n<<: *x\n---\n", "\n- x")
	f.Add("lease: ${V}\nlimits: {in_flight_bytes: \"${V}\"}\n", "64MiB")
	f.Fuzz(func(t *testing.T, text, variable string) {
		c, err := Load(Input{
			Environ:  []string{"V=" + variable, "DATABASE_URL=" + variable},
			ReadFile: files(map[string]string{DefaultFile: text}),
		})
		if err == nil {
			sameAgain(t, c)
			return
		}
		bad, ok := errors.AsType[*Error](err)
		if !ok || len(bad.Problems) == 0 {
			t.Fatalf("%T without a problem: %v", err, err)
		}
		last := 2 // the end of the text is a place too; YAML has five kinds of line breaks
		for _, r := range text {
			if strings.ContainsRune("\n\r\u0085\u2028\u2029", r) {
				last++
			}
		}
		for _, p := range bad.Problems {
			if p.What == "" || p.File == "" || p.Line < 0 || p.Line > last {
				t.Fatalf("a problem without a place: %+v", p)
			}
		}
	})
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		duration := func(name string, low, high time.Duration) time.Duration {
			return time.Duration(rapid.Int64Range(int64(low), int64(high)).Draw(t, name))
		}
		pick := func(name string, options ...string) string { return rapid.SampledFrom(options).Draw(t, name) }
		onPostgres := rapid.Bool().Draw(t, "postgres")
		c := &Config{
			Dashboard: defaultDashboard,
			Database:  Database{Kind: SQLite, Path: rapid.StringMatching(`[a-z $%:'"{}\[\]#&*!|>@,-]{0,12}[a-z]`).Draw(t, "path")},
			Schema:    "postrider", Source: pick("source", "auto", "poll"), WAL: WAL{MaxRetained: defaultMaxRetained}, Lease: duration("lease", minLease, maxLease),
			MaxPollInterval: duration("max_poll_interval", time.Millisecond, time.Second),
			Retention:       relay.Retention{Sent: duration("sent", relay.Keep, maxRetention), Failed: duration("failed", relay.Keep, maxRetention)},
			HTTP:            pick("http", "", "127.0.0.1:0", ":9000", "[::1]:80"), HTTPSet: true, RetentionSet: true, ParkedPendingSet: true, MaxPollIntervalSet: true,
			Limits: Limits{
				InFlightBytes:    ByteSize(rapid.Int64Range(1<<20, 1<<40).Draw(t, "bytes")),
				InFlightMessages: rapid.IntRange(1, 1_000_000).Draw(t, "messages"),
				ParkedPending:    rapid.IntRange(1, 100_000_000).Draw(t, "parked pending"),
				Connections:      rapid.IntRange(2, 1000).Draw(t, "connections"),
			},
			Log: Log{Format: pick("format", "text", "json"), Level: pick("level", "debug", "info", "warn", "error")},
		}
		d, what, _ := parseDatabase("sqlite:" + c.Database.Path)
		if what != "" {
			t.Skip("not a path: ", what)
		}
		if onPostgres {
			d, _, _ = parseDatabase("postgres://shop@db.example/shop")
			c.Source = pick("source of postgres", "auto", "wal", "poll")
			c.WAL = WAL{
				Slot:        rapid.StringMatching(`|[a-z0-9_]{1,63}`).Draw(t, "slot"),
				Publication: rapid.StringMatching(`|[A-Z][A-Za-z0-9 $:#{}'*,-]{0,20}[a-z]`).Draw(t, "publication"),
				MaxRetained: ByteSize(rapid.Int64Range(int64(minRetained), int64(maxRetained)).Draw(t, "retained")),
			}
		}
		c.Database = d
		for _, kept := range []*time.Duration{&c.Retention.Sent, &c.Retention.Failed} {
			if *kept == 0 {
				*kept = 1 // what 0s stands for
			}
		}
		if c.Retention.Sent == relay.Keep {
			c.Retention.Failed = relay.Keep // nothing else would do anything
		}
		for i := range rapid.IntRange(0, 4).Draw(t, "routes") {
			first := duration("initial", time.Millisecond, 24*time.Hour)
			scheme, encodings := pick("scheme", schemes...), []string{"raw", "base64"}
			if scheme != "sqs" && scheme != "sns" {
				encodings = encodings[:1]
			}
			to := Destination{scheme, rapid.StringMatching(`[A-Za-z0-9_-]{1,20}(\{topic\}|\{key\}|\{type\}|)(\.fifo)?`).Draw(t, "queue")}
			if scheme == stdout {
				to.Name = ""
			}
			c.Routes = append(c.Routes, Route{
				Name:   string(rune('a'+i)) + rapid.StringMatching(`[A-Za-z0-9_.-]{0,20}`).Draw(t, "name"),
				Topics: rapid.SliceOfN(rapid.StringMatching(`[a-z0-9$:#{}'"*]{1,2}[a-z0-9.$]{1,9}`), 1, 4).Draw(t, "topics"),
				To:     to,
				Start:  pick("start", "beginning", "now"), Order: pick("order", "key", "none"), Encoding: pick("encoding", encodings...),
				OnFailure: pick("on failure", "release", "hold"), Rate: rapid.Float64Range(0, 1e9).Draw(t, "rate"), TotalRate: rapid.Float64Range(0, 1e9).Draw(t, "total rate"),
				InboxRetention: max(duration("inbox retention", 0, maxRetention), 1),
				Concurrency:    rapid.IntRange(1, 1024).Draw(t, "concurrency"),
				PublishTimeout: duration("timeout", 10*time.Millisecond, longestTimeout(c.Lease)),
				MaxAttemptsSet: true, RetrySet: true, TenantHeader: pick("tenant header", "", "tenant"),
				Retry: Retry{
					MaxAttempts: rapid.IntRange(1, 1_000_000).Draw(t, "attempts"), Initial: first,
					Factor: rapid.Float64Range(1, 100).Draw(t, "factor"), Max: duration("max", first, 7*24*time.Hour), Jitter: rapid.Float64Range(0, 1).Draw(t, "jitter"),
				},
			})
		}
		sameAgain(t, c)
	})
}

// Names in the documentation and in flags, variables and keys stay the same.
func TestNamesOfASetting(t *testing.T) {
	got := make(map[string][]string)
	for _, key := range scalars {
		got[key] = append([]string{flagName(key)}, variables(key)...)
	}
	want := map[string][]string{
		"database":                  {"--db", "POSTRIDER_DATABASE", "POSTRIDER_DB"},
		"database_file":             {"--db-file", "POSTRIDER_DATABASE_FILE", "POSTRIDER_DB_FILE"},
		"direct_database":           {"--direct-database", "POSTRIDER_DIRECT_DATABASE"},
		"direct_database_file":      {"--direct-database-file", "POSTRIDER_DIRECT_DATABASE_FILE"},
		"databases_folder":          {"--databases-folder", "POSTRIDER_DATABASES_FOLDER"},
		"home_database":             {"--home-database", "POSTRIDER_HOME_DATABASE"},
		"relays_per_database":       {"--relays-per-database", "POSTRIDER_RELAYS_PER_DATABASE"},
		"schema":                    {"--schema", "POSTRIDER_SCHEMA"},
		"source":                    {"--source", "POSTRIDER_SOURCE"},
		"lease":                     {"--lease", "POSTRIDER_LEASE"},
		"max_poll_interval":         {"--max-poll-interval", "POSTRIDER_MAX_POLL_INTERVAL"},
		"http":                      {"--http", "POSTRIDER_HTTP"},
		"wal.slot":                  {"--wal-slot", "POSTRIDER_WAL_SLOT"},
		"wal.publication":           {"--wal-publication", "POSTRIDER_WAL_PUBLICATION"},
		"wal.max_retained":          {"--wal-max-retained", "POSTRIDER_WAL_MAX_RETAINED"},
		"retention.sent":            {"--retention-sent", "POSTRIDER_RETENTION_SENT"},
		"retention.failed":          {"--retention-failed", "POSTRIDER_RETENTION_FAILED"},
		"limits.in_flight_bytes":    {"--limits-in-flight-bytes", "POSTRIDER_LIMITS_IN_FLIGHT_BYTES"},
		"limits.in_flight_messages": {"--limits-in-flight-messages", "POSTRIDER_LIMITS_IN_FLIGHT_MESSAGES"},
		"limits.parked_pending":     {"--limits-parked-pending", "POSTRIDER_LIMITS_PARKED_PENDING"},
		"limits.connections":        {"--limits-connections", "POSTRIDER_LIMITS_CONNECTIONS"},
		"limits.server_connections": {"--limits-server-connections", "POSTRIDER_LIMITS_SERVER_CONNECTIONS"},
		"log_format":                {"--log-format", "POSTRIDER_LOG_FORMAT"},
		"log_level":                 {"--log-level", "POSTRIDER_LOG_LEVEL"},

		"dashboard.http":              {"--dashboard-http", "POSTRIDER_DASHBOARD_HTTP"},
		"dashboard.in_relay":          {"--dashboard-in-relay", "POSTRIDER_DASHBOARD_IN_RELAY"},
		"dashboard.read_only":         {"--dashboard-read-only", "POSTRIDER_DASHBOARD_READ_ONLY"},
		"dashboard.max_age":           {"--dashboard-max-age", "POSTRIDER_DASHBOARD_MAX_AGE"},
		"dashboard.hide_payloads":     {"--dashboard-hide-payloads", "POSTRIDER_DASHBOARD_HIDE_PAYLOADS"},
		"dashboard.token":             {"--dashboard-token", "POSTRIDER_DASHBOARD_TOKEN"},
		"dashboard.token_file":        {"--dashboard-token-file", "POSTRIDER_DASHBOARD_TOKEN_FILE"},
		"dashboard.viewer_token":      {"--dashboard-viewer-token", "POSTRIDER_DASHBOARD_VIEWER_TOKEN"},
		"dashboard.viewer_token_file": {"--dashboard-viewer-token-file", "POSTRIDER_DASHBOARD_VIEWER_TOKEN_FILE"},
		"dashboard.user_header":       {"--dashboard-user-header", "POSTRIDER_DASHBOARD_USER_HEADER"},
		"dashboard.proxies":           {"--dashboard-proxies", "POSTRIDER_DASHBOARD_PROXIES"},
		"dashboard.operators":         {"--dashboard-operators", "POSTRIDER_DASHBOARD_OPERATORS"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func ExampleLoad() {
	_, err := Load(Input{
		Environ:  []string{"POSTRIDER_DB=sqlite:shop.db"},
		ReadFile: func(string) ([]byte, error) { return []byte("lease: 15\nhtpp: off\n"), nil },
	})
	os.Stdout.WriteString(err.Error())
	// Output:
	// 2 problems in the configuration:
	//   postrider.yaml:1:8: lease: "15" has no unit; write 15s for seconds
	//   postrider.yaml:2:1: unknown setting "htpp"; did you mean "http"?
}
