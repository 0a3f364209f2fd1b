package cli

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/publishers"
)

// row is one of a table in docs/reference/settings.md.
type row struct {
	section  string   // the heading above it
	names    []string // in its first cell: a key, flags and variables, or parameters of a URL
	fallback string   // its second cell
}

var code = regexp.MustCompile("`([^`]+)`")

// inCode are the texts between backticks.
func inCode(cell string) (texts []string) {
	for _, m := range code.FindAllStringSubmatch(cell, -1) {
		texts = append(texts, m[1])
	}
	return texts
}

// settingsPage are the rows about settings, and those about parameters of URLs.
func settingsPage(t *testing.T) (settings, parameters []row) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	section, kind := "", ""
	for line := range strings.Lines(string(text)) {
		if heading := strings.TrimLeft(line, "#"); heading != line {
			section = strings.TrimSpace(heading)
		}
		cells := strings.Split(strings.TrimSpace(line), " | ")
		if !strings.HasPrefix(line, "| ") {
			if !strings.HasPrefix(line, "|--") {
				kind = ""
			}
			continue
		}
		first := strings.TrimPrefix(cells[0], "| ")
		if kind == "" {
			kind = first
			continue
		}
		r := row{section: section, names: inCode(first), fallback: cells[1]}
		switch kind {
		case "setting", "key":
			settings = append(settings, r)
		case "parameter":
			parameters = append(parameters, r)
		}
	}
	return settings, parameters
}

// key is the row's key of the file; empty: it has none.
func (r row) key() string {
	if name := r.names[0]; !strings.HasPrefix(name, "--") {
		return name
	}
	return ""
}

// file has the key with that value, and without it if the value is empty. A key that no
// flag has is one of a route.
func (r row) file(value string) string {
	entry := ""
	if value != "" {
		if section, sub, ok := strings.Cut(r.key(), "."); ok {
			entry = section + ": {" + sub + ": " + value + "}"
		} else {
			entry = r.key() + ": " + value
		}
	}
	if sub, ok := strings.CutPrefix(r.key(), "large_payloads."); ok && sub != "to" { // which the others need
		entry = strings.Replace(cmp.Or(entry, "large_payloads: {}"), "{", "{to: s3://shop, ", 1)
	}
	if sub, ok := strings.CutPrefix(r.key(), "consumers."); ok { // a list, whose entries need a name and an inbox
		keys := map[string]string{"name": "c", "inbox": "postgres://h/c"}
		if value != "" {
			keys[sub] = value
		}
		entry = "consumers: [{"
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			entry += key + ": " + keys[key] + ", "
		}
		entry += "}]"
	}
	sub, ofSchedule := strings.CutPrefix(r.key(), "schedules.")
	if ofSchedule { // a list beside the routes, whose entries need a topic and an expression
		keys := map[string]string{"topic": "a", "cron": "'@daily'"}
		if value != "" {
			keys[sub] = value
		}
		entry = "schedules: [{"
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			entry += key + ": " + keys[key] + ", "
		}
		entry += "}]"
	}
	if len(r.names) == 1 && !ofSchedule {
		return "database: postgres://h/d\nroutes:\n- {name: r, topics: [a], to: sqs://q, " + entry + "}\n"
	}
	return entry + "\ndatabase: postgres://h/d\nroutes: [{name: r, topics: [a], to: sqs://q}]\n"
}

func loadText(text string, environ ...string) (*config.Config, []config.Problem) {
	c, err := config.Load(config.Input{Environ: environ, ReadFile: func(string) ([]byte, error) { return []byte(text), nil }})
	if bad, ok := errors.AsType[*config.Error](err); ok {
		return nil, bad.Problems
	}
	return c, nil
}

// The names in one row belong to one setting: flags and variables win over the key.
func TestNamesOfASettingBelongTogether(t *testing.T) {
	settings, _ := settingsPage(t)
	for _, r := range settings {
		if r.key() == "" || len(r.names) == 1 {
			continue
		}
		const wrong = `"x"` // no setting takes quotation marks
		file := filepath.Join(t.TempDir(), "relay.yaml")
		text, _, _ := strings.Cut(r.file(`'`+wrong+`'`), "\n")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if said := relayWith(t, nil, "--config", file); !strings.Contains(said, "relay.yaml:1:") {
			t.Errorf("%s takes quotation marks: %s", r.key(), said)
		}
		for _, name := range r.names[1:] {
			args, environ := []string{"--config", file}, []string{name + "=" + wrong}
			if strings.HasPrefix(name, "--") {
				args, environ = append(args, name+"="+wrong), nil
			}
			if said := relayWith(t, environ, args...); strings.Contains(said, "relay.yaml:1:") || !strings.Contains(said, "quotation marks") {
				t.Errorf("%s does not win over %s: %s", name, r.key(), said)
			}
		}
	}
}

// A file with a default of the page is a file without it.
func TestSettingsPageTellsDefaults(t *testing.T) {
	settings, parameters := settingsPage(t)
	constants := map[string]string{"--config": config.DefaultFile, "--route": config.DefaultRoute, "max_batch_bytes": strconv.Itoa(kafkabroker.DefaultBatchBytes)}
	defaults := 0
	for _, r := range slices.Concat(settings, parameters) {
		if want, ok := constants[r.names[0]]; ok && !slices.Contains(inCode(r.fallback), want) {
			t.Errorf("%s: the default is %s, not %s", r.names[0], want, r.fallback)
		}
	}
	for _, r := range settings {
		if r.key() == "" {
			continue
		}
		if literal := inCode(r.fallback); len(literal) == 1 && r.fallback == "`"+literal[0]+"`" {
			defaults++
			want, _ := loadText(r.file(""))
			got, problems := loadText(r.file(literal[0]))
			if got != nil {
				got.HTTPSet, got.RetentionSet = want.HTTPSet, want.RetentionSet
				got.ParkedPendingSet, got.Routes[0].MaxAttemptsSet, got.Routes[0].RetrySet = false, false, false
				got.MaxPollIntervalSet = false
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s is not the program's default %v", r.key(), literal[0], problems)
			}
		}
	}
	if defaults < 25 {
		t.Errorf("only %d defaults were compared", defaults)
	}
}

// The page has every parameter of a destination's URL, and no other.
func TestSettingsPageNamesParametersOfURLs(t *testing.T) {
	_, parameters := settingsPage(t)
	named := map[string][]string{}
	t.Setenv("AWS_REGION", "us-east-1")
	for _, r := range parameters {
		named[r.section] = append(named[r.section], r.names...)
	}
	for section, to := range map[string]string{
		"Kafka": "kafka://h/t", "NATS JetStream": "nats://h/s", "RabbitMQ": "amqp://h", "Redis streams": "redis://h",
		"EventBridge": "eventbridge://b", "Pub/Sub": "pubsub://p/t",
	} {
		d, err := config.ParseDestination(to + "?no=1")
		if err != nil {
			t.Fatal(err)
		}
		_, err = (&publishers.Set{}).Open(t.Context(), &config.Route{To: d})
		if err == nil {
			t.Fatalf("%s: every parameter is taken", to)
		}
		_, list, _ := strings.Cut(err.Error(), "is not known: there are ")
		list, _, _ = strings.Cut(list, "\n")
		want, got := strings.Split(list, ", "), named[section]
		if strings.Contains(to, "://h") {
			got = slices.Concat(got, named["All brokers with a host"])
		}
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: the page has the parameters\n%q, the program\n%q", section, got, want)
		}
	}
}

// The file that "postrider relay --help" shows has every key, and each line is valid. What
// it shows are the defaults.
func TestSampleFile(t *testing.T) {
	environ := []string{"DATABASE_URL=postgres://h/d", "DIRECT=postgres://h/d", "TOKEN=sixteen-characters", "VIEWER=sixteen-characters"}
	got, problems := loadText(sample, environ...)
	if problems != nil {
		t.Fatal(problems)
	}
	want, _ := loadText("database: postgres://h/d\nroutes:\n- {name: orders, topics: [orders, billing.*], to: sqs://orders}\n- {name: audit, topics: ['**'], to: sns://audit.fifo}")
	got.HTTPSet, got.RetentionSet = false, false
	for i := range got.Routes {
		got.Routes[i].At = want.Routes[i].At
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the sample has\n%+v, the defaults are\n%+v", got, want)
	}
	settings, _ := settingsPage(t)
	for _, r := range settings {
		key := r.key()[strings.LastIndex(r.key(), ".")+1:]
		before := `^[ #-]*(\{)?`
		if section, _, _ := strings.Cut(r.key(), "."); slices.Contains([]string{"large_payloads", "wal", "consumers", "schedules", "retry"}, section) { // they stand in one line
			before = `^ *#` + section + `: \[?\{(.*, )?`
		}
		if key != "" && !regexp.MustCompile(`(?m)`+before+key+`: `).MatchString(sample) {
			t.Errorf("the sample lacks %s", r.key())
		}
	}
	optional := regexp.MustCompile(`(?m)^( *)#([a-z_]+: .*)$`)
	lines := optional.FindAllStringIndex(sample, -1)
	if len(lines) < 6 {
		t.Errorf("only %d settings are comments", len(lines))
	}
	for _, at := range lines {
		line := optional.ReplaceAllString(sample[at[0]:at[1]], "$1$2")
		text := sample[:at[0]] + line + sample[at[1]:]
		if strings.HasPrefix(line, "database_file") { // instead of database
			text = strings.Replace(text, "\ndatabase: ", "\n#database: ", 1)
		}
		if strings.HasPrefix(line, "databases_folder") {
			text = strings.Replace(text, ": urls", ": "+t.TempDir(), 1)
		}
		if regexp.MustCompile(`^ *(user_header|proxies|operators):`).MatchString(line) { // they need each other
			text = strings.NewReplacer("#user_header", "user_header", "#proxies", "proxies").Replace(text)
		}
		if regexp.MustCompile(`^ *(content_mode|source_uri|json_data|dataref):`).MatchString(line) {
			text = strings.Replace(text, "format: plain", "format: cloudevents", 1)
		}
		c, err := config.Load(config.Input{Environ: environ, ReadFile: func(name string) ([]byte, error) {
			if name == config.DefaultFile {
				return []byte(text), nil
			}
			return []byte("postgres://host/database"), nil
		}})
		if err != nil || c.Database.Kind != config.Postgres {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// The files that the page shows are valid.
func TestFilesOnTheSettingsPage(t *testing.T) {
	text, err := os.ReadFile("../../../docs/reference/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	if len(blocks) == 0 {
		t.Error("the page shows no file")
	}
	for _, m := range blocks {
		if _, problems := loadText(m[1], "DATABASE_URL=postgres://h/d"); problems != nil {
			t.Errorf("%v in\n%s", problems, m[1])
		}
	}
}
