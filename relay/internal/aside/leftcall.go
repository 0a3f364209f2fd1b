package aside

import (
	"fmt"

	"github.com/google/uuid"
)

// LeftCall identifies a handler's call that was running when its relay released the shard.
type LeftCall struct {
	Relay string
	First uuid.UUID // of its messages
}

// leftCallFormat is stored as the error of the call's messages, so ParseLeftCall must keep recognizing it.
const leftCallFormat = "its handler was still running when relay %q stopped, in the call that began with message %s"

// Explain returns the error text for the messages of the call.
func (c LeftCall) Explain() string { return fmt.Sprintf(leftCallFormat, c.Relay, c.First) }

// ParseLeftCall reverses Explain.
func ParseLeftCall(text string) (c LeftCall, ok bool) {
	var first string
	if _, err := fmt.Sscanf(text, leftCallFormat, &c.Relay, &first); err != nil {
		return c, false
	}
	id, err := uuid.Parse(first)
	c.First = id
	return c, err == nil
}
