package sqsbroker

import "github.com/postrider/postrider/internal/awsmsg"

// These are the limits of SQS.
const (
	// MaxMessageBytes is the limit for one message, in bytes. The size includes the body, and the
	// name, type and value of every attribute. MaxBatchBytes is the limit for all messages of one
	// request together. Both are 1 MiB since August 2025:
	// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html
	// https://aws.amazon.com/blogs/compute/more-room-to-build-serverless-services-now-support-payloads-up-to-1-mb
	MaxMessageBytes = 1 << 20
	MaxBatchBytes   = 1 << 20

	// MaxBatch is the maximum number of messages in one request. MaxAttributes is the maximum
	// number of attributes of one message.
	MaxBatch      = awsmsg.MaxBatch
	MaxAttributes = awsmsg.MaxAttributes
)

// Encoding selects how a payload is encoded in the message body.
type Encoding = awsmsg.Encoding

const (
	Raw    = awsmsg.Raw    // the payload is the body
	Base64 = awsmsg.Base64 // the body is the payload in standard base64; for payloads that are not text
)
