package awsmsg

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/outbox"
)

// Check implements outbox.Checker. If the destination's name depends on the message, Check asks
// for an arbitrary name. Any answer shows that AWS can be reached and accepts the credentials.
func (s *Sender) Check(ctx context.Context) (outbox.Checked, error) {
	name, err := s.Template.Expand(&outbox.Message{Topic: "x", Key: "x", Type: "x"})
	if err != nil {
		return outbox.Checked{}, outbox.Refused(fmt.Errorf("%s: %w", s.Package, err))
	}
	found, err := s.Broker.Look(ctx, name)
	if s.Template.Derived() {
		found = outbox.Checked{Partly: true}
		if meaningOf(err) == missing || IsDenied(err) {
			err = nil
		}
	}
	return found, err
}

// IsDenied reports whether AWS accepted the credentials but did not permit the request.
func IsDenied(err error) bool {
	switch BareCode(errorCode(err)) {
	case "AccessDenied", "AuthorizationError", "NotAuthorized", "UnauthorizedOperation":
		return true
	}
	return false
}
