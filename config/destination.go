package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/scheme"
)

// Destination is where a route sends messages, such as sqs://orders.
type Destination struct {
	Scheme string // one of Schemes
	// Name is the text after "scheme://". It is the name or ARN of an SQS queue or SNS topic, or
	// the rest of a broker's URL, which may contain a password. For stdout: it is empty. The
	// placeholders {topic}, {key} and {type} are replaced by fields of the message.
	Name string
}

// String returns the destination without a password.
func (d Destination) String() string { return brokerurl.Shown(d.URL()) }

// URL returns the whole destination, with its password.
func (d Destination) URL() string {
	if d.Scheme == stdout {
		return stdout + ":"
	}
	return d.Scheme + "://" + d.Name
}

// stdout is the scheme of the destination that prints messages.
const stdout = scheme.Stdout

// schemes lists the schemes that this version supports.
var schemes = scheme.Where(func(scheme.Facts) bool { return true })

var destinationForms = scheme.Forms()

// takesOnlyText reports whether the broker needs an encoding for other payloads.
func (d Destination) takesOnlyText() bool {
	facts, _ := scheme.Find(d.Scheme)
	return facts.TextOnly
}

func (d Destination) limitsItsCalls() bool {
	facts, _ := scheme.Find(d.Scheme)
	return facts.LimitsCalls
}

// defaultTimeout returns the default of publish_timeout. 0 means none.
func (d Destination) defaultTimeout(lease time.Duration) time.Duration {
	if d.limitsItsCalls() {
		return 0
	}
	return lease / 2
}

var (
	placeholder  = regexp.MustCompile(`\{[^{}]*\}`)
	resourceName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.fifo)?$`)
)

// ParseDestination reads a destination. The error says what is wrong and how to fix it.
func ParseDestination(text string) (Destination, error) {
	d, what, mend := parseDestination(text)
	if what != "" {
		return d, fmt.Errorf("destination %s: %s", what, mend)
	}
	return d, nil
}

// parseDestination returns what is wrong and how to fix it. It quotes only the scheme and
// placeholders.
func parseDestination(text string) (d Destination, what, mend string) {
	text = clean.Trim(text)
	if clean.Quoted(text) {
		what, mend = clean.Fault(text)
		return d, what, mend
	}
	if first, rest, _ := strings.Cut(text, ":"); strings.EqualFold(first, stdout) {
		what, mend = checkStdout(rest)
		return Destination{Scheme: stdout}, what, mend
	}
	given, name, found := strings.Cut(text, "://")
	given = strings.ToLower(given)
	facts, known := scheme.Find(given)
	switch {
	case !found && !strings.ContainsAny(text, ":/@ "):
		return d, "has no scheme", "write " + destinationForms
	case !found || !word(given):
		return d, "is not a destination", "write " + destinationForms
	case !known:
		return d, "unknown scheme " + quote(given), didYouMean(given, schemes) + " (as in " + destinationForms + ")"
	case facts.Names != nil:
		what, mend = checkResource(facts, name)
	case name == "" || name[0] == '/' || name[0] == '?' || name[0] == '#':
		what, mend = "names no "+cmp.Or(facts.First, "host"), "write "+facts.URLs[slices.Index(facts.Schemes, given)]
	default:
		what, mend = checkNoResourceURL(text)
	}
	return Destination{Scheme: given, Name: name}, what, mend
}

// checkNoResourceURL refuses the address of a queue, which looks like a webhook.
func checkNoResourceURL(text string) (what, mend string) {
	for _, f := range scheme.All {
		if r := f.Names; r != nil && r.URL != nil && r.URL.MatchString(text) {
			return fmt.Sprintf("is the URL of an %s %s, not of a webhook", r.Service, r.Kind),
				fmt.Sprintf("write %s://%s, or %[1]s:// and the %[3]s's ARN", f.Schemes[0], r.URL.FindStringSubmatch(text)[1], r.Kind)
		}
	}
	return "", ""
}

// checkStdout checks the text after "stdout:". It may only be two slashes.
func checkStdout(rest string) (what, mend string) {
	name, query, _ := strings.Cut(strings.TrimPrefix(rest, "//"), "?")
	parameter, _, _ := strings.Cut(query, "=")
	switch {
	case name != "":
		return quote(name) + " is not allowed after stdout:", "write only stdout:"
	case parameter != "":
		return "the URL's parameter " + quote(parameter) + " is not known", "stdout: has no parameters"
	}
	return "", ""
}

func checkResource(facts scheme.Facts, name string) (what, mend string) {
	r := facts.Names
	for _, p := range placeholder.FindAllString(name, -1) {
		if p != "{topic}" && p != "{key}" && p != "{type}" {
			return quote(p) + " does not name a part of the message", didYouMean(strings.Trim(p, "{}"), []string{"topic", "key", "type"})
		}
	}
	fixed := placeholder.ReplaceAllString(r.ARN.ReplaceAllString(name, ""), "x")
	switch {
	case name == "":
		return "names no " + r.Kind, "write " + facts.Form
	case !resourceName.MatchString(fixed):
		return "does not name a " + r.Kind, fmt.Sprintf(
			"%s accepts 1 to %d letters, digits, hyphens and underscores, optionally followed by .fifo; for another account's %s write its ARN, as in %s://arn:aws:%[4]s:REGION:ACCOUNT:NAME",
			r.Service, r.Most, r.Kind, strings.ToLower(r.Service))
	case len(fixed) > r.Most:
		return fmt.Sprintf("has more than %d characters, which is the limit of %s", r.Most, r.Service), fmt.Sprintf("give the %s's name as it is in %s", r.Kind, r.Service)
	}
	return "", ""
}
