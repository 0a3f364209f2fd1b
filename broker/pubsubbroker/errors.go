package pubsubbroker

import (
	"context"
	"strings"

	"github.com/googleapis/gax-go/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/postrider/postrider/internal/transport/answer"
)

// noRetries turns the client's retries off. They would hide the cause behind a time-out, and the
// relay and the consumer repeat their own requests.
var noRetries = gax.WithRetry(func() gax.Retryer { return nil })

// meaningOf follows https://cloud.google.com/pubsub/docs/reference/error-codes.
func meaningOf(err error) answer.Meaning {
	switch s := status.Convert(err); s.Code() {
	case codes.NotFound:
		return answer.Missing
	case codes.PermissionDenied, codes.Unauthenticated, codes.Unimplemented:
		return answer.Refused
	case codes.FailedPrecondition: // the topic's key is disabled, or its policy forbids this region
		return answer.Refused
	case codes.InvalidArgument:
		if strings.Contains(s.Message(), "Invalid resource name") { // only the text says that no message is at fault
			return answer.Refused
		}
		return answer.Invalid // for example, the message does not match the topic's schema
	case codes.DeadlineExceeded:
		return answer.TimedOut
	case codes.Unavailable:
		if strings.Contains(s.Message(), "x509: ") { // gRPC keeps only the text of a certificate's error
			return answer.Refused
		}
	}
	return answer.Unavailable
}

// classify gives an error its class. derived means that the topic's name came from the message.
func classify(ctx context.Context, err error, derived bool) error {
	if ctx.Err() != nil {
		return answer.ClassifyContextEnd(ctx, err)
	}
	return meaningOf(err).Classify(err, derived)
}
