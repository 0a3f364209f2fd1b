package largepayload

import (
	"context"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/google/uuid"
)

// uploaded matches the key of an object after the prefix. Its group is the message's id.
var uploaded = regexp.MustCompile(`^(?:kept|` + untilPrefix + `[0-9T-]{13})/([0-9a-f-]{36})-[0-9a-f]{16}$`)

// Erase deletes the objects of the messages with these ids, whether or not their retention has
// passed. It lists all objects under Config.URL. A bucket with versioning keeps the old versions.
func (s *Store) Erase(ctx context.Context, ids []uuid.UUID) (deleted int, err error) {
	wanted := make(map[string]bool, len(ids))
	for _, id := range ids {
		wanted[id.String()] = true
	}
	pages := s3.NewListObjectsV2Paginator(s.cfg.Client, &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &s.prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx, callOptions)
		if err != nil {
			return deleted, s.failed(ctx, "list", err)
		}
		var keys []*string
		for _, object := range page.Contents {
			if parts := uploaded.FindStringSubmatch(strings.TrimPrefix(aws.ToString(object.Key), s.prefix)); parts != nil && wanted[parts[1]] {
				keys = append(keys, object.Key)
			}
		}
		n, err := s.delete(ctx, keys)
		if deleted += n; err != nil {
			return deleted, s.failed(ctx, "delete from", err)
		}
	}
	return deleted, nil
}
