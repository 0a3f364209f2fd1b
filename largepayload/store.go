// Package largepayload keeps large payloads in Amazon S3, or in a server that speaks its protocol.
// The broker carries a pointer instead. It works with every broker.
//
// The pointer has the form of AWS's extended client libraries, so their consumers read it:
//
//	body                      ["software.amazon.payloadoffloading.PayloadS3Pointer",{"s3BucketName":"…","s3Key":"…"}]
//	ExtendedPayloadSize       the payload's size in bytes; on SQS and SNS an attribute of type Number
//	postrider-payload-sha256  the payload's SHA-256, in hexadecimal
//
// The object is the payload, byte for byte. Its key is PREFIX/until-2027-01-25T03/ID-HASH. The
// folder names the hour, in UTC, from which the object may be deleted. So routes with different
// times can share a prefix.
//
// A relay needs s3:PutObject. To delete old objects it needs s3:ListBucket and s3:DeleteObject. A
// consumer needs s3:GetObject and s3:ListBucket. Without the latter, S3 reports a missing object as
// a missing right, and the message waits instead of becoming a dead letter:
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html
package largepayload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/postrider/postrider/internal/awsbody"
	"github.com/postrider/postrider/internal/awsmsg"
	"github.com/postrider/postrider/internal/pointer"
	"github.com/postrider/postrider/outbox"
)

const (
	// DefaultAbove lets every other payload fit into 256 KiB, the smallest limit of a broker. It
	// fits also in base64, and with the largest headers.
	DefaultAbove = 128 << 10
	// DefaultKeep is longer than a message can stay in an SQS queue and then in its dead-letter
	// queue. Each keeps it for at most 14 days.
	DefaultKeep = 30 * 24 * time.Hour
)

// Config says where the payloads are. Consumers need only Client and URL.
type Config struct {
	// Client is the caller's client. Required.
	Client *s3.Client
	// URL is s3://BUCKET or s3://BUCKET/PREFIX. Required. Consumers read no object outside of it.
	URL string
	// Above is the size in bytes of the largest payload that stays in its message. The default is
	// DefaultAbove.
	Above int
	// Keep is how long an object is kept after its upload. It must be longer than any consumer may
	// need to get the message. The default is DefaultKeep. If Keep is negative, objects are kept for
	// ever.
	Keep time.Duration
	// Logger logs what Run does. The default is slog.Default().
	Logger *slog.Logger
}

// Store is a place for payloads. It is safe for concurrent use.
type Store struct {
	cfg            Config
	bucket, prefix string // the prefix is empty, or ends with a slash
	unsent         uploads
}

// New creates a Store. Its error lists all mistakes in the configuration. New sends nothing.
func New(cfg Config) (*Store, error) {
	var errs []error
	if cfg.Client == nil {
		errs = append(errs, errors.New("no client is given"))
	}
	bucket, prefix, ok := pointer.ParsePlace(cfg.URL)
	if !ok {
		errs = append(errs, errors.New("the URL is not s3://BUCKET/PREFIX: "+pointer.PlaceRules))
	}
	if cfg.Above < 0 {
		errs = append(errs, fmt.Errorf("above: %d is negative", cfg.Above))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("largepayload: %w", err)
	}
	cfg.Above, cfg.Keep, cfg.Logger = cmp.Or(cfg.Above, DefaultAbove), cmp.Or(cfg.Keep, DefaultKeep), cmp.Or(cfg.Logger, slog.Default())
	return &Store{cfg: cfg, bucket: bucket, prefix: prefix}, nil
}

// failed gives an error of S3 its class. S3 stores any bytes, so no refusal is a message's fault.
func (s *Store) failed(ctx context.Context, what string, err error) error {
	err = fmt.Errorf("largepayload: %s %s: %w", what, s.cfg.URL, err)
	if classified := awsmsg.Classify(ctx, err); outbox.ClassOf(classified) == outbox.ClassUnavailable {
		return classified
	}
	return outbox.Refused(err)
}

func callOptions(o *s3.Options) {
	o.HTTPClient = awsbody.Wrap(o.HTTPClient)
	o.DisableLogOutputChecksumValidationSkipped = true // Fetch checks the payload itself
}
