package largepayload

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// uploadsAtOnce is the largest number of uploads of one Publish at the same time.
const uploadsAtOnce = 4

// Publisher returns a publisher that uploads large payloads, and then gives the messages to p. If
// an upload fails, its message and the later ones of its key are not sent, and get an error of
// class outbox.ClassUnavailable. A message that already has one of the pointer's headers fails
// with a permanent error.
//
// The publisher's Check also checks the bucket.
func (s *Store) Publisher(p outbox.Publisher) outbox.Publisher {
	return &checker{Publisher: wrap.Publisher(p, s.publish), store: s}
}

func (s *Store) publish(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	ready, names := make([]outbox.Message, len(msgs)), make([]string, len(msgs))
	var uploading errgroup.Group
	uploading.SetLimit(uploadsAtOnce)
	for i := range msgs {
		m := &ready[i]
		switch *m = msgs[i]; {
		case wire.PayloadSize(m) != "" || m.Headers[wire.HeaderPayloadSum] != "": // consumers would fetch what its payload names
			results[i].Err = outbox.Permanent(fmt.Errorf("largepayload: the headers %s, %s and %s belong to pointers: enqueue the payload itself, without them", wire.HeaderPayloadSize, wire.HeaderOldPayloadSize, wire.HeaderPayloadSum))
		case len(m.Payload) > s.cfg.Above:
			uploading.Go(func() error {
				names[i], results[i].Err = s.offload(ctx, m)
				return nil
			})
		}
	}
	_ = uploading.Wait() // the errors are in the results

	waiting := map[string]error{} // by key
	for i, m := range ready {
		switch err := results[i].Err; {
		case err != nil:
			if outbox.ClassOf(err) == outbox.ClassUnavailable {
				err = outbox.Ambiguous(err) // with Unsent: the broker may work, so only this key waits
			}
			results[i].Err = outbox.Unsent(err)
			if m.Key != "" && outbox.ClassOf(err) != outbox.ClassPermanent {
				waiting[m.Key] = err
			}
		case waiting[m.Key] != nil:
			results[i].Err = outbox.Unsent(fmt.Errorf("not sent, because an earlier message of its key was not: %w", waiting[m.Key]))
		}
	}
	results = wrap.PublishRest(ctx, next, ready, results)
	for i, result := range results {
		if result.Err == nil && names[i] != "" {
			s.unsent.forget(names[i])
		}
	}
	return results
}

// offload uploads the payload and replaces it with a pointer. It returns the last part of the
// object's key. It does not change the map of headers that m had.
func (s *Store) offload(ctx context.Context, m *outbox.Message) (name string, err error) {
	sum := sha256.Sum256(m.Payload)
	name = objectName(m.ID, sum)
	key := s.unsent.find(name)
	if key == "" {
		key = s.folder(time.Now()) + name
		ctx, cancel := contract.StepContext(ctx)
		defer cancel()
		if err := s.put(ctx, key, m.Payload, sum); err != nil {
			return "", err
		}
		s.unsent.add(name, key)
	}
	headers := map[string]string{wire.HeaderPayloadSize: strconv.Itoa(len(m.Payload)), wire.HeaderPayloadSum: hex.EncodeToString(sum[:])}
	for name, value := range m.Headers {
		if headers[name] == "" {
			headers[name] = value
		}
	}
	at := wire.Pointer{Bucket: s.bucket, Key: key}
	if prefix := wire.EventPrefix(m); prefix != "" && headers[prefix+"dataref"] == "" {
		headers[prefix+"dataref"] = at.URL()
	}
	m.Headers, m.Payload = headers, at.Body()
	return name, nil
}

// reuseFor is how long an upload serves further attempts of its message.
const reuseFor = 10 * time.Minute

// uploads remembers objects whose messages are not sent yet. Without it, a call that has time for
// only some of its uploads would begin with the same ones for ever.
type uploads struct {
	mu     sync.Mutex
	byName map[string]upload
	pruned time.Time
}

type upload struct {
	key string
	at  time.Time
}

// find returns the object's key, or an empty string.
func (u *uploads) find(name string) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if found := u.byName[name]; time.Since(found.at) < reuseFor {
		return found.key
	}
	return ""
}

func (u *uploads) add(name, key string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byName == nil {
		u.byName = map[string]upload{}
	}
	if time.Since(u.pruned) > reuseFor {
		maps.DeleteFunc(u.byName, func(_ string, old upload) bool { return time.Since(old.at) > reuseFor })
		u.pruned = time.Now()
	}
	u.byName[name] = upload{key, time.Now()}
}

func (u *uploads) forget(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.byName, name)
}

// checker adds the bucket to the Check of a publisher.
type checker struct {
	outbox.Publisher
	store *Store
}

// Unwrap lets the relay find the optional interfaces of the publisher.
func (c *checker) Unwrap() outbox.Publisher { return c.Publisher }

// Pipeline implements outbox.Pipeliner.
func (c *checker) Pipeline(outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	return wrap.RunOf(c.Publisher)
}

// Check implements outbox.Checker.
func (c *checker) Check(ctx context.Context) (found outbox.Checked, err error) {
	if broker, ok := wrap.As[outbox.Checker](c.Publisher); ok {
		if found, err = broker.Check(ctx); err != nil {
			return found, err
		}
	}
	s := c.store
	_, err = s.cfg.Client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &s.prefix, MaxKeys: aws.Int32(1)},
		callOptions, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	switch {
	case awsmsg.IsDenied(err):
		found.Unknown = strings.TrimPrefix(found.Unknown+"; whether "+s.cfg.URL+" exists: the permission s3:ListBucket is missing, so old payloads cannot be deleted", "; ")
	case err != nil:
		return found, s.failed(ctx, "look at", err)
	}
	return found, nil
}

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
