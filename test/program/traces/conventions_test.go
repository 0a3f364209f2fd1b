package traces

import (
	"cmp"
	"os"
	"strings"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
)

const conventions = "1.43.0"

var kinds = map[string]otlp.Span_SpanKind{"send": otlp.Span_SPAN_KIND_CLIENT, "process": otlp.Span_SPAN_KIND_CONSUMER, "settle": otlp.Span_SPAN_KIND_CLIENT}

// rules are those of https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/.
var rules = map[string]func(s span, is func(string) string) bool{
	"the name is the operation, then the template or the destination": func(s span, is func(string) string) bool {
		return s.Name == is("operation.name")+" "+cmp.Or(is("destination.template"), is("destination.name"))
	},
	"the kind fits the operation":      func(s span, is func(string) string) bool { return s.Kind == kinds[is("operation.type")] },
	"the destination has a name":       func(_ span, is func(string) string) bool { return is("destination.name") != "" },
	"the schema names the conventions": func(s span, _ func(string) string) bool { return strings.HasSuffix(s.schema, "/"+conventions) },
	"only a batch has a count, and it has no message id": func(_ span, is func(string) string) bool {
		return is("batch.message_count") == "" || is("batch.message_count") != "1" && is("message.id") == ""
	},
	"a span of one message has its id": func(_ span, is func(string) string) bool {
		return is("operation.type") == "settle" || is("batch.message_count") != "" || is("message.id") != ""
	},
	"only a failure has error.type": func(s span, _ func(string) string) bool {
		return (s.is["error.type"] != "") == (s.Status.GetCode() == otlp.Status_STATUS_CODE_ERROR)
	},
	"no link is dropped": func(s span, _ func(string) string) bool { return s.DroppedLinksCount == 0 },
}

// check applies the rules to all spans. There must be some of each operation.
func (c *collector) check(t *testing.T, system string) {
	t.Helper()
	for operation := range kinds {
		spans := c.of(operation)
		if len(spans) == 0 {
			t.Errorf("there is no span %s", operation)
		}
		for _, s := range spans {
			if s.is["messaging.system"] != system {
				t.Errorf("%s: the system is %q, want %q", s.Name, s.is["messaging.system"], system)
			}
			for rule, holds := range rules {
				if !holds(s, func(name string) string { return s.is["messaging."+name] }) {
					t.Errorf("%s breaks the rule %q: %v", s.Name, rule, s.is)
				}
			}
		}
	}
}

func TestDocsNameTheVersion(t *testing.T) {
	text, err := os.ReadFile("../../../docs/operate/traces.md")
	if must(t, err); !strings.Contains(string(text), conventions) {
		t.Errorf("docs/operate/traces.md does not name version %s", conventions)
	}
}
