package awsmsg

import (
	"errors"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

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
