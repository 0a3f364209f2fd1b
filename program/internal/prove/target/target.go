// Package target creates, reads and deletes the destination of `postrider prove`. It reads with the
// brokers' own clients, and not with Postrider's consumers. So it sees what the broker has stored,
// in the broker's order.
package target

import (
	"context"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
)

// Target is a topic, queue or stream that was created for one run.
type Target struct {
	// To is the relays' destination. It may contain a password.
	To string
	// About says for people what it is.
	About string
	// Sink is the address to which relays send what they print. Only BuiltIn sets it.
	Sink string
	// Read waits for some messages, and calls got with each payload. Call it again and again with
	// the same arguments, also after an error. Calls of got do not overlap.
	Read func(ctx context.Context, got func(payload []byte)) error
	// Delete deletes it with its messages, and closes the client.
	Delete func(ctx context.Context) error
}

// Create creates a target with this name on the broker of a relay's URL. It keeps the URL's
// login and options, and never uses the topic, queue or stream that the URL names.
type Create func(ctx context.Context, url, name string) (*Target, error)

// address is a broker's URL in parts. They stay as they were written.
type address struct {
	scheme, server, path string
	params               []string // name=value
}

func parseAddress(url string) (a address) {
	rest, query, _ := strings.Cut(url, "?")
	a.scheme, _, _ = strings.Cut(rest, ":")
	lastHost := strings.LastIndex(rest, "://") + len("://") // NATS repeats the scheme for each host
	host, path, _ := strings.Cut(rest[lastHost:], "/")
	a.server, a.path = rest[:lastHost]+host, path
	a.params = strings.FieldsFunc(query, func(r rune) bool { return r == '&' })
	return a
}

func (a address) without(names ...string) address {
	a.params = slices.DeleteFunc(slices.Clone(a.params), func(param string) bool {
		name, _, _ := strings.Cut(param, "=")
		return slices.Contains(names, clean.Trim(name))
	})
	return a
}

// url returns the URL with further parameters.
func (a address) url(more ...string) string {
	return strings.TrimSuffix(a.server+"/"+a.path+"?"+strings.Join(slices.Concat(a.params, more), "&"), "?")
}
