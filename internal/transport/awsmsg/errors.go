package awsmsg

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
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
	if isMissingCredentials(err) || isMissingEndpoint(err) || netconn.IsSetting(err) {
		return outbox.Refused(err)
	}
	if netconn.IsTimeout(err) {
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

// meaning says what an error code means.
type meaning int

const (
	unknown     meaning = iota
	missing             // the destination does not exist
	refused             // credentials, rights, keys: an operator must act
	unavailable         // throttled, or an error of the service
	timedOut
	invalid   // certainly about this message
	ambiguous // about this message if it is the error of an entry; otherwise about the whole request
)

// codeMeanings holds the meanings of AWS's error codes. The codes are without their prefix and
// without the suffix Exception; see BareCode. Sources:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html,
// https://docs.aws.amazon.com/sns/latest/api/API_PublishBatch.html, .../CommonErrors.html, and
// the error types in the SDK's packages sqs, sns, eventbridge and sts.
var codeMeanings = map[string]meaning{
	"NonExistentQueue":  missing,
	"NotFound":          missing,
	"QueueDoesNotExist": missing,
	"ResourceNotFound":  missing, // a table of DynamoDB, or an event bus

	"AccessDenied":               refused,
	"AccountProblem":             refused,
	"AuthFailure":                refused,
	"AuthorizationError":         refused,
	"ExpiredToken":               refused,
	"IncompleteSignature":        refused,
	"InvalidAccessKeyId":         refused,
	"InvalidAccountId":           refused,
	"InvalidAddress":             refused, // the queue's URL does not belong to this endpoint
	"InvalidClientTokenId":       refused,
	"InvalidSecurity":            refused, // plain HTTP, though the policy requires TLS
	"InvalidSignature":           refused,
	"KMS.AccessDenied":           refused,
	"KMS.Disabled":               refused,
	"KMS.InvalidKeyUsage":        refused,
	"KMS.InvalidState":           refused,
	"KMS.NotFound":               refused,
	"KMS.OptInRequired":          refused,
	"KmsAccessDenied":            refused,
	"KMSAccessDenied":            refused,
	"KmsDisabled":                refused,
	"KMSDisabled":                refused,
	"KmsInvalidKeyUsage":         refused,
	"KmsInvalidState":            refused,
	"KMSInvalidState":            refused,
	"KmsNotFound":                refused,
	"KMSNotFound":                refused,
	"KmsOptInRequired":           refused,
	"KMSOptInRequired":           refused,
	"MissingAuthenticationToken": refused,
	"NotAuthorized":              refused,
	"NotAuthorizedForSource":     refused,
	"OptInRequired":              refused,
	"RequestExpired":             refused, // the clock is wrong
	"RequestTimeTooSkewed":       refused,
	"SignatureDoesNotMatch":      refused,
	"UnauthorizedOperation":      refused,
	"UnrecognizedClient":         refused,

	"Internal":           unavailable,
	"InternalError":      unavailable,
	"InternalFailure":    unavailable,
	"ServiceUnavailable": unavailable,

	"RequestTimeout": timedOut,

	"BatchRequestTooLong":        invalid,
	"InvalidAttributeName":       invalid,
	"InvalidAttributeValue":      invalid,
	"InvalidMessageContents":     invalid,
	"MalformedDetail":            invalid,
	"NotAuthorizedForDetailType": invalid, // the message names the type, and others must not wait
	"RedactionFailure":           invalid,

	"InvalidArgument":             ambiguous,
	"InvalidParameter":            ambiguous,
	"InvalidParameterCombination": ambiguous,
	"InvalidParameterValue":       ambiguous,
	"MissingParameter":            ambiguous,
	"ParameterValueInvalid":       ambiguous,
	"Validation":                  ambiguous,
	"ValidationError":             ambiguous,
}

// BareCode returns an error code without the prefixes and suffixes that services add.
func BareCode(code string) string {
	if i := strings.LastIndexByte(code, '#'); i >= 0 {
		code = code[i+1:]
	}
	code, _, _ = strings.Cut(code, ":")
	code = strings.TrimPrefix(code, "AWS.SimpleQueueService.")
	return strings.TrimSuffix(code, "Exception")
}

// isThrottle reports whether the code means throttling. It knows the codes that the SDK knows,
// and further ones of SQS and SNS.
func isThrottle(code string) bool {
	code = BareCode(code)
	switch code {
	case "KMS.Throttling", "KmsThrottled", "KMSThrottling", "OverLimit":
		return true
	}
	_, plain := retry.DefaultThrottleErrorCodes[code]
	_, long := retry.DefaultThrottleErrorCodes[code+"Exception"]
	return plain || long
}

// IsDenied reports whether AWS accepted the credentials but did not permit the request.
func IsDenied(err error) bool {
	switch BareCode(errorCode(err)) {
	case "AccessDenied", "AuthorizationError", "NotAuthorized", "UnauthorizedOperation":
		return true
	}
	return false
}

func meaningOf(err error) meaning {
	if _, ok := errors.AsType[*missingError](err); ok {
		return missing
	}
	code := errorCode(err)
	if isThrottle(code) {
		return unavailable
	}
	return codeMeanings[BareCode(code)]
}

// missingError marks an error as a missing destination, though its code does not say so.
type missingError struct{ error }

func (e *missingError) Unwrap() error { return e.error }

// Missing marks err as the error of a destination that does not exist.
func Missing(err error) error { return &missingError{err} }

// errorCode returns the code of AWS's error, or "" if err did not come from AWS.
func errorCode(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	if entry, ok := errors.AsType[*EntryError](err); ok {
		return entry.Code
	}
	return ""
}

func statusOf(err error) int {
	if r, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		return r.HTTPStatusCode()
	}
	return 0
}

// isAboutContents reports whether AWS may have refused the whole request because of one message.
func isAboutContents(err error) bool {
	switch meaningOf(err) {
	case invalid, ambiguous:
		return true
	case unknown:
		status := statusOf(err)
		return errorCode(err) != "" && status >= 400 && status < 500 && status != 401 && status != 403 && status != 429
	default:
		return false
	}
}
