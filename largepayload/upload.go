package largepayload

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// put uploads one object. Its error names the setting that may help.
func (s *Store) put(ctx context.Context, key string, payload []byte, sum [sha256.Size]byte) error {
	in := &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, Body: bytes.NewReader(payload), ServerSideEncryption: types.ServerSideEncryption(s.cfg.Encryption)}
	if s.cfg.KMSKey != "" {
		in.SSEKMSKeyId = &s.cfg.KMSKey
	}
	if s.cfg.Client.Options().RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired {
		in.ChecksumSHA256 = aws.String(base64.StdEncoding.EncodeToString(sum[:]))
	}
	_, err := s.cfg.Client.PutObject(ctx, in, callOptions)
	switch status, _ := answerOf(err); {
	case err == nil:
		return nil
	case awsmsg.IsDenied(err):
		err = fmt.Errorf("%w (check the role's permissions; if the bucket's policy demands encryption, set large_payloads.encryption or large_payloads.kms_key)", err)
	case in.ChecksumSHA256 != nil && (status == http.StatusBadRequest || status == http.StatusNotImplemented):
		err = fmt.Errorf("%w (if the server refuses checksums, set AWS_REQUEST_CHECKSUM_CALCULATION=when_required)", err)
	}
	return s.failed(ctx, "upload the payload to", err)
}

// CheckUpload uploads a small object in the same way as a payload, and deletes it. Only an upload
// shows whether the bucket's policy, its encryption and the role's permissions fit together. The
// error is that of the upload. If the object cannot be deleted, the result has a warning, and the
// object stays until Clean deletes it.
func (s *Store) CheckUpload(ctx context.Context) (found outbox.Checked, err error) {
	payload := []byte("Postrider has tested an upload. You may delete this object.\n")
	sum := sha256.Sum256(payload)
	key := s.folderUntil(time.Now().Add(time.Hour)) + objectName(uuid.New(), sum)
	if err := s.put(ctx, key, payload, sum); err != nil {
		return found, err
	}
	if _, err := s.delete(ctx, []*string{&key}); err != nil {
		found.Warnings = []outbox.Warning{{
			Problem: fmt.Sprintf("cannot delete the test object s3://%s/%s: %v", s.bucket, key, err),
			Mend:    "allow s3:DeleteObject, so that relays can delete old payloads",
		}}
	}
	return found, nil
}

// objectName returns the last part of an object's key. The hash is in it because routes may send
// the same message in different formats.
func objectName(id uuid.UUID, sum [sha256.Size]byte) string { return fmt.Sprintf("%s-%x", id, sum[:8]) }
