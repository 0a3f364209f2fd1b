package spill

import "testing"

// Released versions have stored these texts. Do not change them.
func TestStoredTextTellsTheNextLeaseWhyAMessageIsParked(t *testing.T) {
	const url = "https://example.com:8443/orders"
	for _, c := range []struct {
		why             Reason
		name, lastError string
		text            string
		parsedName      string
	}{
		{
			why: Reason{Cause: Turn}, lastError: "status 502",
			text: "waits for its turn in a large backlog",
		},
		{
			why:  Reason{Cause: Turn, Flow: suspects},
			text: "waits for its turn in a large backlog",
		},
		{
			why: Reason{Cause: Turn, Flow: suspects}, name: url, lastError: "status 502",
			text: "waits for its turn among refused messages; the destination's last error: status 502",
		},
		{
			why: Reason{Cause: Turn}, name: url, lastError: "status 502",
			text: "waits for destination https://example.com:8443/orders, which is slow", parsedName: url,
		},
		{
			why: forOutage, name: url, lastError: "dial: connection refused",
			text: "waits for destination https://example.com:8443/orders: dial: connection refused", parsedName: url,
		},
		{
			why: forOutage, name: "orders", lastError: "a disk, which is slow",
			text: "waits for destination orders: a disk, which is slow", parsedName: "orders",
		},
		{
			why: forOutage, name: "orders",
			text: "waits for destination orders: ", parsedName: "orders",
		},
	} {
		check(t, "text", c.why.Explain(c.name, c.lastError), c.text)
		parsed, ok := Parse(c.text)
		check(t, c.text, ok, true)
		check(t, c.text, parsed, Reason{Cause: c.why.Cause, Destination: c.parsedName, Flow: AnyFlow})
	}
}

func TestOtherErrorsAreNoReason(t *testing.T) {
	for _, text := range []string{"", "status 502", "waits for a lock", "handler: waits for its turn"} {
		_, ok := Parse(text)
		check(t, text, ok, false)
	}
}
