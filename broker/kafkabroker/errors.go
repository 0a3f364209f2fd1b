package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
)

// codeMeanings are the meanings of Kafka's error codes. They follow from the table in
// https://kafka.apache.org/protocol.html#protocol_error_codes and from what the broker does
// with each code in ReplicaManager.appendRecords and LogValidator. An unlisted code is
// unavailable if Kafka calls it retriable, and rejected otherwise.
var codeMeanings = map[*kerr.Error]answer.Meaning{
	kerr.UnknownTopicOrPartition: answer.Missing,
	kerr.UnknownTopicID:          answer.Missing,
	kerr.InvalidTopicException:   answer.Missing,

	kerr.TopicAuthorizationFailed:           answer.Refused,
	kerr.GroupAuthorizationFailed:           answer.Refused,
	kerr.ClusterAuthorizationFailed:         answer.Refused,
	kerr.TransactionalIDAuthorizationFailed: answer.Refused,
	kerr.DelegationTokenAuthorizationFailed: answer.Refused,
	kerr.DelegationTokenExpired:             answer.Refused,
	kerr.DelegationTokenNotFound:            answer.Refused,
	kerr.SaslAuthenticationFailed:           answer.Refused,
	kerr.UnsupportedSaslMechanism:           answer.Refused,
	kerr.IllegalSaslState:                   answer.Refused,
	kerr.SecurityDisabled:                   answer.Refused,
	kerr.PolicyViolation:                    answer.Refused,
	kerr.InvalidRequiredAcks:                answer.Refused,
	kerr.InvalidGroupID:                     answer.Refused,
	kerr.InvalidSessionTimeout:              answer.Refused,
	kerr.GroupMaxSizeReached:                answer.Refused,
	kerr.FencedInstanceID:                   answer.Refused, // two consumers have the same instance id
	kerr.InconsistentGroupProtocol:          answer.Refused, // other members of the group balance in another way
	kerr.UnsupportedVersion:                 answer.Refused, // the broker is too old, or too new
	kerr.UnsupportedForMessageFormat:        answer.Refused, // the topic's message format has no headers
	kerr.UnsupportedCompressionType:         answer.Refused,
	kerr.InvalidTransactionTimeout:          answer.Refused, // transaction.max.timeout.ms is too short

	kerr.RequestTimedOut: answer.TimedOut,

	kerr.MessageTooLarge:    answer.Invalid,
	kerr.RecordListTooLarge: answer.Invalid,
	kerr.InvalidRecord:      answer.Invalid, // such as a record without a key on a compacted topic

	kerr.InvalidTimestamp:   answer.Rejected, // see call.checkClock
	kerr.CorruptMessage:     answer.Rejected,
	kerr.UnknownServerError: answer.Rejected,

	// These concern the state of the idempotent producer, not a message. The client starts
	// again.
	kerr.OutOfOrderSequenceNumber: answer.Unavailable,
	kerr.UnknownProducerID:        answer.Unavailable,
	kerr.InvalidProducerEpoch:     answer.Unavailable,
	kerr.InvalidProducerIDMapping: answer.Unavailable,
	kerr.ProducerFenced:           answer.Unavailable,
	kerr.InvalidTxnState:          answer.Unavailable,
	kerr.TransactionAbortable:     answer.Unavailable,
	kerr.ConcurrentTransactions:   answer.Unavailable,
	kerr.OperationNotAttempted:    answer.Unavailable,

	kerr.TransactionCoordinatorFenced: answer.Unavailable,

	// The consumer group is rebalancing.
	kerr.IllegalGeneration:   answer.Unavailable,
	kerr.UnknownMemberID:     answer.Unavailable,
	kerr.RebalanceInProgress: answer.Unavailable,
	kerr.MemberIDRequired:    answer.Unavailable,
	kerr.FencedMemberEpoch:   answer.Unavailable,
	kerr.StaleMemberEpoch:    answer.Unavailable,
}

func meaningOf(err error) answer.Meaning {
	if e, ok := errors.AsType[*kerr.Error](err); ok {
		if v, known := codeMeanings[e]; known {
			return v
		}
		if !e.Retriable {
			return answer.Rejected
		}
		return answer.Unavailable
	}
	if _, ok := errors.AsType[*settingError](err); ok || netconn.IsSetting(err) {
		return answer.Refused
	}
	if errors.Is(err, kgo.ErrRecordTimeout) {
		return answer.TimedOut
	}
	return answer.Unavailable // the network, or a closed client: not about the message
}

// explain adds what helps to the error with which Kafka refused a record for its content.
func explain(err error, r *kgo.Record) error {
	switch {
	case isTooLarge(err):
		return fmt.Errorf("%w: it has %d bytes with key and headers: raise the topic's max.message.bytes", err, sizeOf(r))
	case errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("%w: Kafka does not accept the time of this machine: correct its clock, or the topic's message.timestamp.after.max.ms", err)
	}
	return err
}

func isTooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// isCollateral reports whether the client gave this record up together with another one.
func isCollateral(err error) bool {
	return meaningOf(err) == answer.Unavailable &&
		(errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrAborting))
}

// classify gives an error its class. If derived is true, the topic's name came from the
// message. Then a missing topic is the fault of this message alone, and the error is permanent.
func classify(err error, derived bool) error {
	return meaningOf(err).Classify(namePermission(err), derived)
}

// classifyContextEnd returns the error of a message that had no answer when ctx ended. trouble
// says why no broker could be reached, or is nil. If trouble is itself a time-out, and no setting
// is wrong, the result is an ordinary time-out.
func classifyContextEnd(ctx context.Context, what string, trouble error) error {
	err := fmt.Errorf("%s: %w", what, ctx.Err())
	if trouble != nil {
		err = fmt.Errorf("%s: %w (%w)", what, trouble, ctx.Err())
	}
	if trouble != nil && (!netconn.IsTimeout(trouble) || meaningOf(trouble) == answer.Refused) {
		return classify(err, false)
	}
	return answer.ClassifyContextEnd(ctx, err)
}

// permissions says what is missing after an error, as an ACL and as an action of Amazon MSK.
var permissions = map[*kerr.Error]string{
	kerr.TopicAuthorizationFailed: "Describe on the topic, and Write to publish or Read to consume " +
		"(with IAM kafka-cluster:DescribeTopic, and WriteData or ReadData)",
	kerr.GroupAuthorizationFailed:           "Read on the group (with IAM kafka-cluster:DescribeGroup and AlterGroup)",
	kerr.ClusterAuthorizationFailed:         "IdempotentWrite on the cluster (with IAM kafka-cluster:WriteDataIdempotently)",
	kerr.TransactionalIDAuthorizationFailed: "Write on the transactional id (with IAM kafka-cluster:DescribeTransactionalId and AlterTransactionalId)",
}

// namePermission adds the missing permission to an error, once.
func namePermission(err error) error {
	code, _ := errors.AsType[*kerr.Error](err)
	needed := permissions[code]
	if code == kerr.SaslAuthenticationFailed && strings.Contains(err.Error(), "Access denied") { // MSK has no code for it
		needed = "kafka-cluster:Connect on the cluster"
	}
	if needed == "" || strings.Contains(err.Error(), "kafka-cluster:") {
		return err
	}
	return fmt.Errorf("%w: the client needs %s", err, needed)
}
