package wire

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/postrider/postrider/outbox"
)

// cloudEvents matches the names of attributes in the bindings of CloudEvents. Every broker carries
// such a name.
var cloudEvents = regexp.MustCompile(`^(ce-|ce_|cloudEvents_)([a-z0-9]{1,40})$`)

// Attribute returns the attribute of CloudEvents that a header stands for, or "".
func Attribute(header string) string {
	if parts := cloudEvents.FindStringSubmatch(header); parts != nil {
		return parts[2]
	}
	return ""
}

// EventPrefix returns what the names of a message's attributes begin with. It returns "" unless
// package cloudevents has made the message an event in the binary mode.
func EventPrefix(m *outbox.Message) string {
	for _, prefix := range [...]string{"ce-", "ce_", "cloudEvents_"} {
		if m.Headers[prefix+"specversion"] != "" && m.Headers[prefix+"id"] == m.ID.String() {
			return prefix
		}
	}
	return ""
}

// PercentEncoded encodes the bytes that the bindings of HTTP and NATS name, and no others.
func PercentEncoded(text string) string {
	var out strings.Builder
	for _, c := range []byte(text) {
		if isUnsafe(rune(c)) || c == '%' {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}

func isUnsafe(r rune) bool { return r <= ' ' || r > '~' || r == '"' }

// sent returns a header's value as other programs get it. An attribute that is valid as it is stays:
// package cloudevents or the application has encoded it.
func (c Carrier) sent(m *outbox.Message, name string) string {
	value := m.Headers[name]
	if !c.Percent || !strings.HasPrefix(name, "ce-") {
		return value
	}
	if _, err := url.PathUnescape(value); err == nil && !strings.ContainsFunc(value, isUnsafe) || Attribute(name) == "" || EventPrefix(m) != "ce-" {
		return value
	}
	return PercentEncoded(value)
}
