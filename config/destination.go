package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/brokerurl"
	"github.com/postrider/postrider/internal/clean"
)

// Destination is the place to which a route sends messages, such as sqs://orders.
type Destination struct {
	Scheme string // one of Schemes
	// Name is the text after "scheme://". It is the name or ARN of an SQS queue or SNS topic, or
	// the rest of a broker's URL, which may contain a password. For stdout: it is empty. The
	// placeholders {topic}, {key} and {type} stand for values of the message.
	Name string
}

// String returns the destination without a password.
func (d Destination) String() string {
	if brokerurl.IsWebhook(d.URL()) {
		return brokerurl.ShownWebhook(d.URL())
	}
	return Redact(d.URL())
}

// URL returns the whole destination, with its password.
func (d Destination) URL() string {
	if d.Scheme == stdout {
		return stdout + ":"
	}
	return d.Scheme + "://" + d.Name
}

// stdout is the scheme of the destination that prints messages.
const stdout = "stdout"

// Schemes lists the schemes that this version supports.
var Schemes = []string{"sqs", "sns", "kafka", "nats", "tls", "amqp", "amqps", "redis", "rediss", "eventbridge", "pubsub", "https", "http", stdout}

const destinationForms = "sqs://QUEUE, sns://TOPIC, kafka://HOST/TOPIC, nats://HOST/SUBJECT, amqp://HOST/VHOST?exchange=EXCHANGE, redis://HOST/DB?stream=STREAM, eventbridge://BUS, pubsub://PROJECT/TOPIC, https://HOST/PATH or stdout:"

// urlForms lists the schemes whose destinations are URLs of a broker. The broker's adapter
// reads the rest of the URL, because braces in a password are no placeholder.
var urlForms = map[string]string{
	"kafka":       "kafka://HOST:9092/TOPIC",
	"nats":        "nats://USER@HOST:4222/SUBJECT",
	"tls":         "tls://USER@HOST:4222/SUBJECT",
	"amqp":        "amqp://USER@HOST:5672/VHOST?exchange=EXCHANGE",
	"amqps":       "amqps://USER@HOST:5671/VHOST?exchange=EXCHANGE",
	"redis":       "redis://HOST:6379/DB?stream=STREAM",
	"rediss":      "rediss://HOST:6379/DB?stream=STREAM",
	"eventbridge": "eventbridge://BUS?source=SOURCE",
	"pubsub":      "pubsub://PROJECT/TOPIC",
	"https":       "https://HOST/PATH#secret_file=FILE",
	"http":        "http://HOST/PATH#secret_file=FILE",
}

// firstParts says what stands after "://", where that is no host.
var firstParts = map[string]string{"eventbridge": "bus", "pubsub": "project"}

// takesOnlyText reports whether the broker needs an encoding for other payloads.
func (d Destination) takesOnlyText() bool {
	return d.Scheme == "sqs" || d.Scheme == "sns" || d.Scheme == "eventbridge"
}

// resource describes what the names of a scheme refer to.
type resource struct {
	kind, service, form string
	most                int            // maximum number of characters
	arn                 *regexp.Regexp // prefix that is allowed before the name
}

var (
	placeholder  = regexp.MustCompile(`\{[^{}]*\}`)
	queueURL     = regexp.MustCompile(`(?i)^https://sqs\.[a-z0-9-]+\.amazonaws\.com(?:\.cn)?/[0-9]+/([\w.-]+)$`)
	resourceName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.fifo)?$`)

	resources = map[string]resource{
		// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/quotas-queues.html
		"sqs": {
			kind: "queue", service: "SQS", form: "sqs://QUEUE", most: 80,
			arn: regexp.MustCompile(`^arn:[a-z-]+:sqs:[a-z0-9-]+:[0-9]{12}:`),
		},
		// https://docs.aws.amazon.com/sns/latest/api/API_CreateTopic.html
		"sns": {
			kind: "topic", service: "SNS", form: "sns://TOPIC", most: 256,
			arn: regexp.MustCompile(`^arn:[a-z-]+:sns:[a-z0-9-]+:[0-9]{12}:`),
		},
	}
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
	if scheme, rest, _ := strings.Cut(text, ":"); strings.EqualFold(scheme, stdout) {
		what, mend = checkStdout(rest)
		return Destination{Scheme: stdout}, what, mend
	}
	scheme, name, found := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	switch {
	case !found && !strings.ContainsAny(text, ":/@ "):
		return d, "has no scheme", "write " + destinationForms
	case !found || !word(scheme):
		return d, "is not a destination", "write " + destinationForms
	}
	r, named := resources[scheme]
	form, isURL := urlForms[scheme]
	if !named && !isURL {
		return d, "unknown scheme " + quote(scheme), didYouMean(scheme, Schemes) + " (as in " + destinationForms + ")"
	}
	switch queue := queueURL.FindStringSubmatch(text); {
	case queue != nil:
		what, mend = "is the URL of an SQS queue, not of a webhook", "write sqs://"+queue[1]+", or sqs:// and the queue's ARN"
	case named:
		what, mend = r.check(name)
	case name == "" || name[0] == '/' || name[0] == '?' || name[0] == '#':
		what, mend = "names no "+cmp.Or(firstParts[scheme], "host"), "write "+form
	}
	return Destination{Scheme: scheme, Name: name}, what, mend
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

func (r resource) check(name string) (what, mend string) {
	for _, p := range placeholder.FindAllString(name, -1) {
		if p != "{topic}" && p != "{key}" && p != "{type}" {
			return quote(p) + " does not name a part of the message", didYouMean(strings.Trim(p, "{}"), []string{"topic", "key", "type"})
		}
	}
	fixed := placeholder.ReplaceAllString(r.arn.ReplaceAllString(name, ""), "x")
	switch {
	case name == "":
		return "names no " + r.kind, "write " + r.form
	case !resourceName.MatchString(fixed):
		return "does not name a " + r.kind, fmt.Sprintf(
			"%s takes 1 to %d letters, digits, hyphens and underscores, with .fifo at the end or not; for another account's %s write its ARN, as in %s://arn:aws:%[4]s:REGION:ACCOUNT:NAME",
			r.service, r.most, r.kind, strings.ToLower(r.service))
	case len(fixed) > r.most:
		return fmt.Sprintf("has more than %d characters, which is the limit of %s", r.most, r.service), fmt.Sprintf("give the %s's name as it is in %s", r.kind, r.service)
	}
	return "", ""
}
