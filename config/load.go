package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/text/clean"
)

// scalars lists the settings that exist as a flag, as a variable and as a key of the file.
// Messages show them in this order. Tokens have no flag.
var scalars = []string{
	"database", "database_file", "direct_database", "direct_database_file", "schema", "source", "max_poll_interval", "lease", "http",
	"databases_folder", "home_database", "relays_per_database",
	"wal.slot", "wal.publication", "wal.max_retained",
	"retention.sent", "retention.failed",
	"limits.in_flight_bytes", "limits.in_flight_messages", "limits.parked_pending", "limits.connections", "limits.server_connections",
	"log_format", "log_level",
	"dashboard.http", "dashboard.in_relay", "dashboard.read_only", "dashboard.max_age", "dashboard.hide_payloads",
	"dashboard.token", "dashboard.token_file", "dashboard.viewer_token", "dashboard.viewer_token_file",
	"dashboard.user_header", "dashboard.proxies", "dashboard.operators",
}

// Load reads and checks all settings. If there is a problem, the error is an *Error with
// all problems, and the Config is nil.
func Load(in Input) (*Config, error) {
	l := &loader{in: in, env: make(map[string]string), file: make(map[string]value), names: make(map[string]origin)}
	for _, entry := range in.Environ {
		name, text, _ := strings.Cut(entry, "=")
		l.env[name] = text
	}
	c := &Config{
		Schema: DefaultSchema, Source: "auto", WAL: WAL{MaxRetained: defaultMaxRetained}, Lease: defaults.Lease, HTTP: defaultHTTP,
		Limits: Limits{InFlightBytes: defaults.InFlightBytes, InFlightMessages: defaults.InFlightMessages, ParkedPending: defaults.ParkedPending, Connections: defaultConnections},
		Log:    Log{Format: "text", Level: "info"},
	}
	l.remember(c)
	l.readFile(c)
	l.databases(c)
	if v, ok := l.pick("schema"); ok {
		c.Schema = l.schema(v, c.Database)
	}
	if v, ok := l.pick("source"); ok {
		if source := l.source(v, c.Database); c.Fleet == nil {
			c.Source = source
		}
	}
	l.wal(c)
	if c.MaxPollInterval = backoff.DefaultMaxPollInterval; c.Fleet != nil {
		c.MaxPollInterval = backoff.LongestPollInterval
	}
	if v, ok := l.pick("max_poll_interval"); ok {
		c.MaxPollIntervalSet = true
		c.MaxPollInterval = l.duration(v, c.MaxPollInterval, time.Millisecond, backoff.LongestPollInterval)
	}
	leaseAt := value{}
	if v, ok := l.pick("lease"); ok {
		leaseAt = v
		c.Lease = l.duration(v, defaults.Lease, minLease, maxLease)
	}
	if v, ok := l.pick("http"); ok {
		c.HTTPSet, c.HTTP = true, l.http(v, defaultHTTP, ", or off")
	}
	c.Retention, c.RetentionSet = l.retention()
	if v, ok := l.pick("limits.in_flight_bytes"); ok {
		c.Limits.InFlightBytes = l.bytes(v, c.Limits.InFlightBytes, 1<<20, 1<<40)
	}
	if v, ok := l.pick("limits.in_flight_messages"); ok {
		c.Limits.InFlightMessages = l.int(v, c.Limits.InFlightMessages, 1, 1_000_000)
	}
	if v, ok := l.pick("limits.parked_pending"); ok {
		c.ParkedPendingSet, c.Limits.ParkedPending = true, l.int(v, defaults.ParkedPending, 1, 100_000_000)
	}
	if v, ok := l.pick("limits.connections"); ok {
		c.Limits.Connections = l.int(v, c.Limits.Connections, 2, 1000)
	}
	if v, ok := l.pick("limits.server_connections"); ok {
		c.Limits.ServerConnections = l.int(v, 0, 0, 100_000)
	}
	if v, ok := l.pick("log_format"); ok {
		c.Log.Format = l.choice(v, "text", "text", "json")
	}
	if v, ok := l.pick("log_level"); ok {
		c.Log.Level = l.choice(v, "info", "debug", "info", "warn", "error")
	}
	c.Dashboard = l.dashboard()
	l.routes(c, leaseAt)
	c.Warnings = append(l.strangers(), l.odd...)
	if len(l.problems) > 0 || !in.KeepRefused {
		l.problems = append(l.problems, l.refused...)
	}
	if err := l.problems.err(); err != nil {
		return nil, err
	}
	return c, nil
}

// minLease and maxLease are the limits of the setting lease.
const (
	minLease = time.Second
	maxLease = 10 * time.Minute
)

type loader struct {
	reader
	in    Input
	env   map[string]string
	file  map[string]value // simple settings of the file, by name
	name  string           // name of the file
	list  *yaml.Node       // the routes in the file
	named *yaml.Node       // the databases in the file
	tree  *file
	names map[string]origin // where each route's name is written
	// members has the names of a fleet's databases, by URL.
	members map[string]string
	// continued contains the names of routes whose position other routes take over.
	continued []value
	odd       problems // warnings
	refused   problems // errors of CheckRoute
	// unread means that there is a file that could not be read. Its settings are unknown.
	unread bool
}

func (l *loader) readFile(c *Config) {
	name, at := clean.Trim(l.in.File), origin{source: "--config"}
	if name == "" {
		name, at.source = clean.Trim(l.env["POSTRIDER_CONFIG"]), "POSTRIDER_CONFIG"
	}
	asked := name != ""
	if !asked {
		name = DefaultFile
	}
	data, err := l.in.readFile(name)
	switch {
	case errors.Is(err, clean.ErrTooLarge):
		l.unread = true
		l.problems.add(origin{file: name}, "", reason(err), "check that it is the right file")
		return
	case errors.Is(err, fs.ErrNotExist) && !asked:
		return
	case err != nil && !asked:
		l.unread = true
		l.problems.add(origin{file: name}, "", reason(err), "make it readable, or name another file with --config")
		return
	case err != nil:
		l.unread = true
		l.problems.add(at, "", quote(name)+": "+reason(err), "name a file that can be read")
		return
	}
	text, err := clean.Text(data)
	if err != nil {
		l.unread = true
		l.problems.add(origin{file: name}, "", err.Error(), "")
		return
	}
	c.File, l.name = name, name
	f := &file{reader: &l.reader, name: name, lookup: func(v string) (string, bool) { text, ok := l.env[v]; return text, ok }}
	l.tree = f
	before := len(l.problems)
	root := f.parse([]byte(text))
	if root == nil {
		l.unread = len(l.problems) > before
		return
	}
	l.unread = resolve(root).Kind != yaml.MappingNode // mapping reports it
	keep := func(key string) field {
		return field{key: key, scalar: func(v value) { l.file[v.setting] = v }}
	}
	var top []field
	sections := make(map[string][]field)
	for _, key := range scalars {
		if section, sub, ok := strings.Cut(key, "."); slices.Contains(lists, key) {
			sections[section] = append(sections[section], field{key: sub, node: l.keepList})
		} else if ok {
			sections[section] = append(sections[section], keep(sub))
		} else {
			top = append(top, keep(key))
		}
	}
	for _, section := range slices.Sorted(maps.Keys(sections)) {
		top = append(top, field{key: section, node: func(n *yaml.Node, setting string) { f.mapping(n, setting, sections[section]) }})
	}
	top = append(top,
		field{key: "databases", node: func(n *yaml.Node, _ string) { l.named = n }},
		field{key: "routes", node: func(n *yaml.Node, _ string) { l.list = n }},
		field{key: "schedules", node: func(n *yaml.Node, setting string) { c.Schedules = l.schedules(n, setting) }},
	)
	f.mapping(root, "", top)
}

// pick returns the value of a setting: from the flag, or else the variable, or else the
// file.
func (l *loader) pick(key string) (value, bool) {
	for _, place := range l.places() {
		if v, ok := place(key); ok {
			return v, true
		}
	}
	return value{}, false
}

// places returns the functions that look for a setting. The first one wins.
func (l *loader) places() []func(string) (value, bool) {
	return []func(string) (value, bool){
		l.flag, l.variable, func(key string) (value, bool) { v, ok := l.file[key]; return v, ok },
	}
}

func (l *loader) flag(key string) (value, bool) {
	text, ok := l.in.Flags[key]
	return newValue(flagName(strings.TrimPrefix(key, l.in.Section+".")), text), ok
}

// variable treats an empty variable as one that is not set. Compose files pass on missing
// variables as empty ones.
func (l *loader) variable(key string) (value, bool) {
	for _, name := range variables(key) {
		if v := newValue(name, l.env[name]); v.text != "" {
			return v, true
		}
	}
	return value{}, false
}

func flagName(key string) string {
	switch key {
	case "database":
		return "--db"
	case "database_file":
		return "--db-file"
	}
	return "--" + strings.NewReplacer(".", "-", "_", "-").Replace(key)
}

// variables returns the variables for a setting. The first one is its main name.
func variables(key string) []string {
	name := "POSTRIDER_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
	if rest, ok := strings.CutPrefix(name, "POSTRIDER_DATABASE"); ok && key != "databases_folder" {
		return []string{name, "POSTRIDER_DB" + rest}
	}
	return []string{name}
}

// http returns the address, or an empty string for "off". orOff ends the advice.
func (l *loader) http(v value, fallback, orOff string) string {
	example := fallback + orOff
	if v.tag == "!!bool" && v.text == "false" && orOff != "" {
		l.bad(v, "is true or false, but must be an address", "write off")
		return fallback
	}
	if v.tag == "!!int" {
		l.bad(v, quote(v.shown)+" is a number, but must be an address", "write the host too, such as 127.0.0.1:"+v.text)
		return fallback
	}
	text := l.str(v, "", example)
	if strings.EqualFold(text, "off") {
		return ""
	}
	if text == "" {
		return fallback
	}
	host, port, err := net.SplitHostPort(text)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n > math.MaxUint16 || strings.ContainsAny(host, "/ @") {
		l.bad(v, quote(v.shown)+" is not an address", "write host:port, such as "+example)
		return fallback
	}
	return text
}

// strangers returns warnings about variables that are probably misspelled settings. It ignores all
// other variables with the prefix POSTRIDER_, because orchestrators create such variables from the
// names of services.
//
// A misspelled setting of the dashboard is an error, because these limit what people see and do.
// So is an unknown key of Input.Flags, which can only be meant as a setting.
func (l *loader) strangers() []Problem {
	known := []string{"POSTRIDER_CONFIG", "POSTRIDER_TO", "POSTRIDER_ROUTE", login.CommandVariable}
	for _, key := range scalars {
		known = append(known, variables(key)...)
	}
	var found problems
	listFor := func(setting string) *problems {
		if strings.Contains(strings.ToLower(setting), "dashboard") {
			return &l.problems
		}
		return &found
	}
	for key := range l.in.Flags {
		if key != "to" && key != "route" && !slices.Contains(scalars, key) {
			l.problems.add(origin{source: fmt.Sprintf("Flags[%q]", key)}, "", "is not a setting", "use the key of the configuration file, such as database or retention.sent")
		}
	}
	for name := range l.env {
		short, ours := strings.CutPrefix(name, "POSTRIDER_")
		if !ours {
			continue
		}
		nearest, best := "", 3
		for _, k := range known {
			if d := distance(name, k); d < best {
				nearest, best = k, d
			}
		}
		if best > 0 && best <= min(2, len(short)/3) {
			listFor(nearest).add(origin{source: name}, "", "is not a setting", fmt.Sprintf("did you mean %s?", nearest))
		}
	}
	return found
}
