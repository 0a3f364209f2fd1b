package config

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/outbox"
)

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
