// Package largepayload stores large payloads in Amazon S3 or an S3-compatible server (the claim check
// pattern). The broker carries a pointer instead. It works with every broker.
//
// You need it only if payloads can exceed your broker's size limit. Create a [Store] with [New].
// Consumers add the middleware [Store.Fetch]. A relay that you configure in Go wraps its publisher with
// [Store.Publisher], and calls [Store.Run] to delete old objects. For the postrider command, use the
// route setting large_payloads instead.
//
// The pointer has the form of AWS's extended client libraries, so their consumers read it:
//
//	body                      ["software.amazon.payloadoffloading.PayloadS3Pointer",{"s3BucketName":"…","s3Key":"…"}]
//	ExtendedPayloadSize       the payload's size in bytes; on SQS and SNS an attribute of type Number
//	postrider-payload-sha256  the payload's SHA-256, in hexadecimal
//
// The object is the payload, byte for byte. Its key is PREFIX/until-2027-01-25T03/ID-HASH. The folder
// names the hour, in UTC, from which the object may be deleted. So routes with different retentions can
// share a prefix.
//
// A relay needs s3:PutObject. To delete old objects it needs s3:ListBucket and s3:DeleteObject. A
// consumer needs s3:GetObject and s3:ListBucket. Without the latter, S3 reports a missing object as a
// missing permission, and the message waits instead of becoming a dead letter:
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html
package largepayload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

const (
	// DefaultAbove is the default of Config.Above. A payload up to this size fits into 256 KiB,
	// the lowest limit of any broker, even in base64 and with the largest headers.
	DefaultAbove = 128 << 10
	// DefaultKeep is the default of Config.Keep. It is longer than a message can stay in an SQS
	// queue and then in its dead-letter queue. Each keeps it for at most 14 days.
	DefaultKeep = 30 * 24 * time.Hour
)

// Config says where the payloads are. Consumers need only Client and URL.
type Config struct {
	// Client is the caller's client, for the bucket's region. Required. Uploads carry a checksum,
	// unless the client's RequestChecksumCalculation is "when required".
	Client *s3.Client
	// URL is s3://BUCKET or s3://BUCKET/PREFIX. Required. Consumers read no object outside of it.
	URL string
	// Above is the size in bytes of the largest payload that stays in its message. The default is
	// DefaultAbove.
	Above int
	// Keep is how long an object is kept after its upload. It must be longer than any consumer may
	// need to get the message. The default is DefaultKeep. If Keep is negative, objects are kept
	// forever.
	Keep time.Duration
	// Encryption is the server-side encryption that uploads ask for: AES256, aws:kms or
	// aws:kms:dsse. The default is aws:kms if KMSKey is set. Otherwise the bucket's default applies.
	Encryption string
	// KMSKey is the ID, ARN or alias of the KMS key. The default is the key that AWS manages for S3.
	KMSKey string
	// Logger logs what Run does. The default is slog.Default().
	Logger *slog.Logger
}

// Store keeps large payloads in an S3 bucket. It is safe for concurrent use.
type Store struct {
	cfg            Config
	bucket, prefix string // the prefix is empty, or ends with a slash
	unsent         uploads
}

// New creates a Store. Its error lists all mistakes in the configuration. New makes no request.
func New(cfg Config) (*Store, error) {
	var errs []error
	if cfg.Client == nil {
		errs = append(errs, errors.New("a client is required"))
	}
	bucket, prefix, ok := wire.ParseS3Place(cfg.URL)
	if !ok {
		errs = append(errs, errors.New("the URL is not s3://BUCKET/PREFIX: "+wire.S3PlaceRules))
	}
	if cfg.Above < 0 {
		errs = append(errs, fmt.Errorf("above: %d is negative", cfg.Above))
	}
	switch how := types.ServerSideEncryption(cfg.Encryption); {
	case how == "" && cfg.KMSKey != "":
		cfg.Encryption = string(types.ServerSideEncryptionAwsKms)
	case how == types.ServerSideEncryptionAes256 && cfg.KMSKey != "":
		errs = append(errs, errors.New("encryption: AES256 takes no KMS key: use aws:kms, or remove the key"))
	case how != "" && !slices.Contains(how.Values(), how):
		errs = append(errs, fmt.Errorf("encryption: %.30q is not known: use AES256, aws:kms or aws:kms:dsse", how))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("largepayload: %w", err)
	}
	cfg.Above, cfg.Keep, cfg.Logger = cmp.Or(cfg.Above, DefaultAbove), cmp.Or(cfg.Keep, DefaultKeep), cmp.Or(cfg.Logger, slog.Default())
	return &Store{cfg: cfg, bucket: bucket, prefix: prefix}, nil
}

// failed gives an error of S3 its class. S3 stores any bytes, so no refusal is a message's fault.
func (s *Store) failed(ctx context.Context, what string, err error) error {
	// For a wrong region, S3 answers 301 or 400: https://docs.aws.amazon.com/AmazonS3/latest/API/UsingRouting.html
	if status, region := answerOf(err); status < http.StatusInternalServerError && region != "" && region != s.cfg.Client.Options().Region {
		err = fmt.Errorf("the bucket is in region %.30s: set large_payloads.region, or the region of the client: %w", region, err)
	}
	err = fmt.Errorf("largepayload: %s %s: %w", what, s.cfg.URL, err)
	if classified := awsmsg.Classify(ctx, err); outbox.ClassOf(classified) == outbox.ClassUnavailable {
		return classified
	}
	return outbox.Refused(err)
}

// answerOf returns the status of S3's answer, and the bucket's region if the answer names it.
func answerOf(err error) (status int, region string) {
	if r, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		return r.HTTPStatusCode(), r.Response.Header.Get("X-Amz-Bucket-Region")
	}
	return 0, ""
}

func callOptions(o *s3.Options) {
	o.HTTPClient = awsmsg.WrapHTTPClient(o.HTTPClient)
	o.DisableLogOutputChecksumValidationSkipped = true // Fetch checks the payload itself
}
