package contract

import (
	"log/slog"
	"time"

	"github.com/google/uuid"
)

// DefaultTimeout limits a call of a route's handler that sets no timeout, in every language.
const DefaultTimeout = 10 * time.Minute

// LogDefaultTimeout reports that DefaultTimeout has cancelled a call. option names what changes the timeout in the
// handler's language. No message of a batch is named, because any may be the cause.
func LogDefaultTimeout(log *slog.Logger, option string, messages []uuid.UUID) {
	subject := slog.Any("message_id", messages[0])
	if len(messages) > 1 {
		subject = slog.Int("messages", len(messages))
	}
	log.Error("a call has reached the default timeout, and is cancelled", subject, "timeout", DefaultTimeout.String(),
		"fix", "if it hangs, find out what it waits for; if it needs more time, set "+option)
}
