package awsmsg

import (
	"strings"

	"github.com/postrider/postrider/outbox"
)

// tenantOf returns the value of a header, in any case. Of several spellings the exact one wins, then
// the first in byte order.
func tenantOf(m *outbox.Message, header string) string {
	if value, ok := m.Headers[header]; ok {
		return value
	}
	var first, tenant string
	for name, value := range m.Headers {
		if strings.EqualFold(name, header) && (first == "" || name < first) {
			first, tenant = name, value
		}
	}
	return tenant
}
