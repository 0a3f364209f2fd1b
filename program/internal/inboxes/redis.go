package inboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/internal/storage/stored"
)

func isRedis(scheme string) bool { return scheme == "redis" || scheme == "rediss" }

// openRedis opens an inbox of package redisinbox. The URL is that of the broker, with the
// parameter prefix.
func openRedis(_ context.Context, at Address) (*Inbox, error) {
	if at.Schema != "" {
		return nil, errSchema
	}
	server, prefix, err := cutPrefix(at.URL)
	if err != nil {
		return nil, wrongURL(err)
	}
	client, err := redisbroker.OpenClient(server)
	if err != nil {
		return nil, wrongURL(cmp.Or(errors.Unwrap(err), err))
	}
	lookUp := func(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
		keys := make([]string, len(ids))
		for i, id := range ids {
			keys[i] = stored.RedisInboxKey(prefix, id, consumer)
		}
		values, err := client.MGet(ctx, keys...).Result()
		handled := make(map[uuid.UUID]time.Time, len(values))
		for i, value := range values {
			if value != nil {
				handled[ids[i]] = time.Time{}
			}
		}
		return handled, err
	}
	search := func(ctx context.Context, consumer string) (bool, error) {
		keys := client.Scan(ctx, 0, keysOf(prefix, consumer), redisScanCount).Iterator()
		for range keys.Vals(ctx) {
			return true, nil
		}
		return false, keys.Err()
	}
	scheme, _, _ := strings.Cut(server, ":")
	name := fmt.Sprintf("%s://%s/%d", scheme, client.Options().Addr, client.Options().DB)
	return &Inbox{name: name, lookUp: lookUp, search: search, close: client.Close}, nil
}

// redisScanCount is how many keys one SCAN looks at. That blocks the server for about a millisecond.
const redisScanCount = 1000

// globEscaper escapes the special characters of a pattern. See https://redis.io/docs/latest/commands/keys/.
var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`)

// keysOf returns the pattern of a consumer's records.
func keysOf(prefix, consumer string) string {
	id := uuid.Nil.String()
	afterPrefix := globEscaper.Replace(stored.RedisInboxKey("", uuid.Nil, consumer))
	return globEscaper.Replace(prefix) + strings.Replace(afterPrefix, id, strings.Repeat("?", len(id)), 1)
}

// cutPrefix takes the parameter prefix out of a URL.
func cutPrefix(text string) (rest, prefix string, err error) {
	rest, query, _ := strings.Cut(text, "?")
	separator := "?"
	for parameter := range strings.SplitSeq(query, "&") {
		if value, ok := strings.CutPrefix(parameter, "prefix="); ok {
			if prefix, err = url.PathUnescape(value); err != nil {
				return "", "", errors.New("the parameter prefix has a % without two hexadecimal digits after it")
			}
		} else if parameter != "" {
			rest, separator = rest+separator+parameter, "&"
		}
	}
	return rest, cmp.Or(prefix, redisinbox.DefaultPrefix), nil
}
