package config

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// DefaultRoute is the name of the route that --to creates, if --route does not set another
// name.
const DefaultRoute = "default"

// routes reads the routes of the file, or creates one from --to.
func (l *loader) routes(c *Config, leaseAt value) {
	to, short := l.flag("to")
	if !short {
		to, short = l.variable("to")
	}
	name, named := l.flag("route")
	if !named {
		name, named = l.variable("route")
	}
	if named && !short {
		l.problems.add(name.at, "", "names the route of --to, but --to is missing", "give --to, or name the routes in the file")
	}
	switch {
	case short && l.list != nil:
		l.problems.add(to.at, "", "defines a route, but "+l.name+":"+strconv.Itoa(l.list.Line)+" has routes, too",
			"remove one of the two, or give another file with --config")
	case short:
		rt := newRoute(to.at.String())
		rt.Name, rt.Topics, rt.To = DefaultRoute, []string{"**"}, l.destination(to)
		rt.PublishTimeout = rt.To.defaultTimeout(c.Lease)
		if named {
			rt.Name = l.routeName(name)
		}
		l.checkRoute(to, &rt)
		c.Routes = []Route{rt}
	case l.list != nil && (l.in.Routes || l.in.CheckRoute != nil) && resolve(l.list).Kind == yaml.SequenceNode && len(resolve(l.list).Content) > defaults.MaxRoutes:
		l.problems.add(l.tree.at(l.list), "routes", fmt.Sprintf("are %d, but a relay serves at most %d", len(resolve(l.list).Content), defaults.MaxRoutes),
			"let several relays serve a part each, or use fewer routes with more topics: with {topic} in its destination a route sends each to its own")
	case l.list != nil:
		l.tree.sequence(l.list, "routes", "routes that start with \"- name: …\"", func(n *yaml.Node, setting string) {
			c.Routes = append(c.Routes, l.route(n, setting, c, leaseAt))
		})
		l.checkContinued(c)
	case l.in.Routes && !l.unread:
		l.problems.add(origin{}, "", "no route is given", "use --to "+destinationForms+" for all topics, or write routes in "+DefaultFile)
	}
}

func newRoute(at string) Route {
	return Route{
		Order: string(relay.OrderKey), Encoding: "raw", OnFailure: string(relay.Hold),
		Retry: Retry{
			MaxAttempts: defaults.MaxAttempts, Initial: defaults.RetryInitial, Factor: defaults.RetryFactor,
			Max: defaults.RetryMax, Jitter: defaults.RetryJitter,
		},
		InboxRetention: relay.Keep, Concurrency: defaults.Concurrency, At: at,
	}
}

// longestTimeout returns the longest publish timeout that the relay accepts for a broker. The
// call must end before the lease does, because another relay may publish after that.
func longestTimeout(lease time.Duration) time.Duration { return lease - min(lease/10, time.Second) }

func (l *loader) route(n *yaml.Node, setting string, c *Config, leaseAt value) Route {
	f, lease := l.tree, c.Lease
	rt := newRoute(f.at(n).String())
	seen := make(map[string]value)
	set := func(key string, read func(value)) field {
		return field{key: key, scalar: func(v value) { seen[key] = v; read(v) }}
	}
	topics := false
	consumers := func() {} // they take a default from the route, so they are read last
	retry := []field{
		set("max_attempts", func(v value) {
			rt.MaxAttemptsSet, rt.Retry.MaxAttempts = true, l.int(v, defaults.MaxAttempts, 1, 1_000_000)
		}),
		set("initial", func(v value) {
			rt.Retry.Initial = l.duration(v, defaults.RetryInitial, time.Millisecond, 24*time.Hour)
		}),
		set("factor", func(v value) { rt.Retry.Factor = l.float(v, defaults.RetryFactor, 1, 100) }),
		set("max", func(value) {}), // its default depends on initial
		set("jitter", func(v value) { rt.Retry.Jitter = l.float(v, defaults.RetryJitter, 0, 1) }),
	}
	f.mapping(n, setting, []field{
		set("name", func(v value) { rt.Name = l.routeName(v) }),
		{key: "topics", node: func(n *yaml.Node, setting string) {
			topics = true
			f.sequence(n, setting, `a list such as [orders, "billing.*"], or ["**"] for every topic`, func(n *yaml.Node, setting string) {
				rt.Topics = append(rt.Topics, l.topic(f.scalar(n, setting)))
			})
		}},
		set("to", func(v value) { rt.To = l.destination(v) }),
		set("start", func(v value) { rt.Start = l.choice(v, rt.Start, "beginning", "now") }),
		set("continue", func(v value) {
			rt.Continue = l.str(v, "", "the name that the route had before, such as default")
			l.continued = append(l.continued, v)
		}),
		set("order", func(v value) { rt.Order = l.choice(v, rt.Order, "key", "none") }),
		set("tenant_header", func(v value) { rt.TenantHeader = l.tenantHeader(v) }),
		set("fair_queue", func(v value) { rt.FairQueue = l.bool(v) }),
		set("encoding", func(v value) { rt.Encoding = l.choice(v, rt.Encoding, "raw", "base64") }),
		set("format", func(v value) {
			if l.choice(v, "plain", "plain", cloudEvents) == cloudEvents {
				rt.Format = cloudEvents
			}
		}),
		set("content_mode", func(v value) { rt.ContentMode = l.choice(v, "", "binary", "structured") }),
		set("source_uri", func(v value) { rt.SourceURI = l.str(v, "", "a URI such as /shop/orders") }),
		set("json_data", func(v value) { rt.JSONData = l.bool(v) }),
		set("dataref", func(v value) { rt.DataRef = l.bool(v) }),
		{key: "retry", node: func(n *yaml.Node, setting string) { f.mapping(n, setting, retry) }},
		{key: "large_payloads", node: func(n *yaml.Node, setting string) { rt.LargePayloads = l.largePayloads(n, setting) }},
		{key: "consumers", node: func(n *yaml.Node, setting string) { consumers = func() { l.consumers(n, setting, &rt) } }},
		set("on_failure", func(v value) { rt.OnFailure = l.choice(v, rt.OnFailure, "hold", "release") }),
		set("inbox_retention", func(v value) { rt.InboxRetention = l.kept(v, relay.Keep, "0s if not all consumers have an inbox") }),
		set("rate", func(v value) { rt.Rate = l.float(v, 0, 0, 1e9) }),
		set("total_rate", func(v value) { rt.TotalRate = l.float(v, 0, 0, 1e9) }),
		set("receipts", func(v value) { rt.Receipts = l.bool(v) }),
		set("delete_printed", func(v value) { rt.DeletePrinted = l.bool(v) }),
		set("concurrency", func(v value) { rt.Concurrency = l.int(v, defaults.Concurrency, 1, 1024) }),
		set("publish_timeout", func(v value) {
			rt.PublishTimeout = l.duration(v, lease/2, 10*time.Millisecond, maxLease)
		}),
	})
	if _, ok := seen["publish_timeout"]; !ok {
		rt.PublishTimeout = rt.To.defaultTimeout(lease)
	}
	if resolve(n).Kind != yaml.MappingNode {
		return rt // mapping has reported it; missing keys are no further problem
	}
	at := f.at(n)
	if _, ok := seen["name"]; !ok {
		l.problems.add(at, setting, "has no name", "write \"name: orders\"; never change it later, because the route's position belongs to it")
	}
	if !topics {
		l.problems.add(at, setting, "has no topics", "write \"topics: [orders]\", or [\"**\"] for every topic")
	}
	if _, ok := seen["to"]; !ok {
		l.problems.add(at, setting, "has no destination", "write \"to: \" and a destination: "+destinationForms)
	}
	rt.RetrySet = slices.ContainsFunc(retry, func(f field) bool { _, ok := seen[f.key]; return ok })
	rt.Retry.Max = max(rt.Retry.Max, rt.Retry.Initial)
	if v, ok := seen["max"]; ok {
		if rt.Retry.Max = l.duration(v, rt.Retry.Max, time.Millisecond, 7*24*time.Hour); rt.Retry.Max < rt.Retry.Initial {
			l.bad(v, "is shorter than initial ("+short(rt.Retry.Initial)+")", "make max the longest wait, initial the first")
		}
	}
	consumers()
	l.completeFormat(seen, &rt, c.Schema)
	l.checkFairQueue(seen, &rt)
	l.checkDeletePrinted(seen["delete_printed"], &rt)
	l.checkRoute(seen["to"], &rt)
	if v, ok := seen["encoding"]; ok && rt.Encoding != "raw" && rt.To.Scheme != "" && !rt.To.takesOnlyText() {
		l.bad(v, "is only for brokers that accept nothing but text", "remove it: "+rt.To.Scheme+" accepts all bytes")
	}
	if v, ok := seen["publish_timeout"]; ok && !rt.To.limitsItsCalls() && rt.PublishTimeout > longestTimeout(lease) {
		where := "the default"
		if leaseAt.at != (origin{}) {
			where = "from " + leaseAt.at.String()
		}
		l.bad(v, fmt.Sprintf("is too long for a lease of %s (%s): another relay could take over while this one still publishes", short(lease), where),
			fmt.Sprintf("use at most %s, or a lease of at least %s", short(longestTimeout(lease)), short(rt.PublishTimeout+min(rt.PublishTimeout/9+time.Millisecond, time.Second))))
	}
	if v, ok := seen["inbox_retention"]; ok {
		l.checkHorizon(v, &rt)
	}
	return rt
}

// checkDeletePrinted reports the setting on a route where it would have no effect.
func (l *loader) checkDeletePrinted(v value, rt *Route) {
	switch {
	case !rt.DeletePrinted:
	case rt.To.Scheme != "" && rt.To.Scheme != stdout:
		l.bad(v, "is only for routes that print to stdout:", "remove it: retention deletes the messages that this route sends")
	case slices.Contains(rt.Topics, "**"):
		l.bad(v, `would also delete messages of misspelled topics, because the route subscribes to "**"`, "name the route's topics, or remove it")
	}
}

// cloudEvents is the format of CloudEvents.
const cloudEvents = "cloudevents"

// completeFormat sets the default source of events. Without events, it reports their settings.
func (l *loader) completeFormat(seen map[string]value, rt *Route, schema string) {
	if rt.Format == cloudEvents {
		rt.SourceURI = cmp.Or(rt.SourceURI, "/postrider/"+url.PathEscape(schema))
		return
	}
	unused := []string{"content_mode", "source_uri"}
	if rt.JSONData {
		unused = append(unused, "json_data")
	}
	if rt.DataRef {
		unused = append(unused, "dataref")
	}
	for _, key := range unused {
		if v := seen[key]; v.text != "" {
			l.bad(v, "is only for CloudEvents", "add \"format: cloudevents\" to the route, or remove it")
		}
	}
}

// checkContinued reports a route that continues another route of the same settings.
func (l *loader) checkContinued(c *Config) {
	for _, v := range l.continued {
		if v.text == "" {
			continue // reported, or not set
		}
		if !syntax.IsRouteName(v.text) {
			l.bad(v, quote(v.shown)+" is not the name of a route", c.Command("route list    # shows all names"))
		} else if at, ok := l.names[v.text]; ok {
			l.bad(v, quote(v.shown)+" is the name of the route at "+at.String(), "give the route's old name, which must not be in any relay's configuration")
		}
	}
}

// routeName reads a route's name and reports a name that is used twice.
func (l *loader) routeName(v value) string {
	name := l.str(v.needed(), "", "a name such as orders")
	if name == "" {
		return ""
	}
	if !syntax.IsRouteName(name) {
		l.bad(v, quote(v.shown)+" is not a name", syntax.RouteNameAdvice)
	}
	if before, ok := l.names[name]; ok {
		l.bad(v, quote(v.shown)+" is the name of the route at "+before.String()+" too", "give each route a name of its own: the route's position belongs to the name")
	} else {
		l.names[name] = v.at
	}
	return name
}

func (l *loader) destination(v value) Destination {
	text := l.str(v.needed(), "", destinationForms)
	if text == "" {
		return Destination{}
	}
	d, what, mend := parseDestination(text)
	if what != "" {
		l.bad(v, what, mend)
		d.Name = "" // prevents further checks of this destination
	} else if l.quotedPassword(text) {
		l.odd.add(v.at, v.setting, "the password in its password_file is in quotation marks, which are sent, too", "remove them, unless they belong to the password")
	}
	return d
}

// quotedPassword reports whether the password in the file that a URL names has quotation
// marks around it. It ignores other problems with the file. The code that uses the file
// reports them.
func (l *loader) quotedPassword(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Query().Get("password_file") == "" {
		return false
	}
	data, err := l.in.readFile(u.Query().Get("password_file"))
	if err != nil {
		return false
	}
	password, err := clean.Line(data)
	return err == nil && clean.Quoted(password)
}

// constructor matches the beginning of errors from a publisher's constructor.
var constructor = regexp.MustCompile(`^([a-z]+broker: publisher|cloudevents): `)

// checkRoute lets the caller of Load check a route that has a destination.
func (l *loader) checkRoute(to value, rt *Route) {
	if l.in.CheckRoute == nil || rt.To.Name == "" {
		return
	}
	if err := l.in.CheckRoute(rt); err != nil {
		for line := range strings.Lines(err.Error()) {
			l.refused.add(to.at, to.setting, constructor.ReplaceAllString(strings.TrimSpace(line), ""), "")
		}
	}
}

func (l *loader) topic(v value) string {
	// Straight quotation marks may be part of a topic in the file, but not of one in a variable.
	v.literal = v.tag != "" && (l.in.Generated || !strings.ContainsAny(v.text, "“‘"))
	t := l.str(v.needed(), "", `a topic such as orders, or a pattern such as "billing.*"`)
	const patterns = "* matches any text within one part, ** matches the whole rest"
	switch {
	case t == "":
		return t
	case len(t) > outbox.MaxTopic:
		l.bad(v, fmt.Sprintf("has more than %d bytes: no topic is that long", outbox.MaxTopic), "write a shorter pattern")
	case !utf8.ValidString(t) || strings.ContainsRune(t, 0):
		l.bad(v, "is not valid text", "write a topic's name")
	case !l.in.Generated && strings.ContainsFunc(t, hidesInTopic):
		r, _ := utf8.DecodeRuneInString(t[strings.IndexFunc(t, hidesInTopic):])
		l.bad(v, blankName(r), "remove it or write a normal space; if the topic really has it, write * in its place")
	case strings.Contains(t, "***"):
		l.bad(v, quote(v.shown)+" has three stars in a row", patterns)
	case strings.HasPrefix(t, "^"):
		l.bad(v, quote(v.shown)+" looks like a regular expression", "patterns are simpler: "+patterns)
	case strings.HasSuffix(t, ".#") || strings.HasSuffix(t, ".>") || t == "#" || t == ">":
		l.bad(v, quote(v.shown)+" is another system's pattern", patterns)
	default:
		if _, err := topics.Matcher([]string{t}); err != nil {
			l.bad(v, quote(v.shown)+" is not a pattern", patterns)
		}
	}
	return t
}

// hidesInTopic reports characters that nobody notices inside a topic. The ideographic space is not one of them: it is
// wide, and Japanese keyboards type it.
func hidesInTopic(r rune) bool { return falseBlank(r) && r != '\u3000' }

// tenantHeader reads a header name, and reports one that no message can have.
func (l *loader) tenantHeader(v value) string {
	const example = "the name of a message header, such as tenant"
	name := l.str(v, "", example)
	switch {
	case !utf8.ValidString(name):
		l.bad(v, "is not valid UTF-8", "write "+example)
	case len(name) > outbox.MaxHeaders:
		l.bad(v, fmt.Sprintf("has more than %d bytes", outbox.MaxHeaders), "write "+example)
	}
	return name
}

// checkFairQueue reports a fair_queue that would have no effect.
func (l *loader) checkFairQueue(seen map[string]value, rt *Route) {
	if !rt.FairQueue {
		return
	}
	v := seen["fair_queue"]
	if _, ok := seen["tenant_header"]; !ok {
		l.bad(v, "needs tenant_header", `add "tenant_header: NAME" to the route`)
	}
	if facts, ok := scheme.Find(rt.To.Scheme); ok && (facts.FIFOSuffix == "" || strings.HasSuffix(rt.To.Name, facts.FIFOSuffix)) {
		l.bad(v, "is only for standard SQS queues and SNS topics", "remove it: tenant_header works without it")
	}
}
