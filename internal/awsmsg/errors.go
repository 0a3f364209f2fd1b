package awsmsg

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/netfault"
	"github.com/postrider/postrider/outbox"
)

// Classify gives the error of a whole call its class. A missing destination counts as refused.
// The Sender changes this if the destination's name came from the message.
func Classify(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return answer.ClassifyContextEnd(ctx, err)
	}
	switch meaningOf(err) {
	case missing, refused:
		return outbox.Refused(err)
	case unavailable:
		return outbox.Unavailable(err)
	case timedOut:
		return outbox.TimedOut(err)
	case invalid:
		return outbox.Permanent(err)
	case ambiguous:
		return outbox.Retryable(err)
	}
	switch status := statusOf(err); {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return outbox.Refused(err)
	case status == http.StatusMovedPermanently, status == http.StatusPermanentRedirect, status == http.StatusNotImplemented:
		return outbox.Refused(err) // a wrong address or region, or a server that lacks a feature
	case status == http.StatusRequestTimeout, status == http.StatusGatewayTimeout:
		return outbox.TimedOut(err)
	case status == http.StatusTooManyRequests, status >= 500:
		return outbox.Unavailable(err)
	case status >= 400 && errorCode(err) != "" && errorCode(err) != "UnknownError":
		return outbox.Retryable(err)
	}
	// There was no answer, or it did not come from AWS.
	return classifyTransport(err)
}

func classifyTransport(err error) error {
	if _, ok := errors.AsType[*v4.SigningError](err); ok {
		return outbox.Refused(err)
	}
	if isInvalidKey(err) {
		return outbox.Refused(fmt.Errorf("the AWS credentials contain a line break or another control character: %w", err))
	}
	if isMissingCredentials(err) || isMissingEndpoint(err) || netfault.IsSetting(err) {
		return outbox.Refused(err)
	}
	if netfault.IsTimeout(err) {
		return outbox.TimedOut(err)
	}
	return outbox.Unavailable(err)
}

// isMissingCredentials reports whether the SDK found no credentials. Only the text says so. It
// contains the error of the SDK's last provider. Often that provider could not reach the
// instance's metadata, because the machine has none.
func isMissingCredentials(err error) bool {
	return strings.Contains(err.Error(), "get identity: get credentials:")
}

// isInvalidKey reports whether the credentials contain a control character. net/http refuses to
// send such a header, and only the key and the session token come from outside. Only the text
// says so.
func isInvalidKey(err error) bool {
	return strings.Contains(err.Error(), "net/http: invalid header field value")
}

// isMissingEndpoint reports whether the SDK could not derive an address from the region. Only
// the text says so.
func isMissingEndpoint(err error) bool {
	text := err.Error()
	return strings.Contains(text, "failed to bind endpoint params") || strings.Contains(text, "failed to resolve service endpoint")
}

// EntryError is AWS's error for one entry of a batch.
type EntryError struct {
	Code, Message string
	SenderFault   bool
}

func (e *EntryError) Error() string {
	side := "service"
	if e.SenderFault {
		side = "sender"
	}
	return fmt.Sprintf("%s (%s's fault): %s", e.Code, side, e.Message)
}

// ClassifyEntry gives the error of one entry its class. othersPassed means that AWS accepted
// another entry of the same request, so AWS is available and accepts us.
//
// If the code is unknown, the message is tried again, and each try counts. So the message fails
// visibly in the end. The tries do not count if AWS blames itself and accepted no other entry:
// then AWS counts as unavailable. Only errors that are certainly permanent fail at once.
func ClassifyEntry(err error, othersPassed bool) error {
	switch meaningOf(err) {
	case missing, refused:
		return outbox.Refused(err)
	case unavailable:
		if othersPassed && !isThrottle(errorCode(err)) {
			return outbox.Retryable(err)
		}
		return outbox.Unavailable(err)
	case timedOut:
		return outbox.TimedOut(err)
	case invalid, ambiguous:
		return outbox.Permanent(err)
	}
	if entry, ok := errors.AsType[*EntryError](err); ok && !entry.SenderFault && !othersPassed {
		return outbox.Unavailable(err)
	}
	return outbox.Retryable(err)
}
