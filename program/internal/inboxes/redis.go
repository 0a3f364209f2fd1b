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
	"github.com/postrider/postrider/internal/db/inboxrecord"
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
			keys[i] = inboxrecord.RedisKey(prefix, id, consumer)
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
	scheme, _, _ := strings.Cut(server, ":")
	return &Inbox{name: fmt.Sprintf("%s://%s/%d", scheme, client.Options().Addr, client.Options().DB), lookUp: lookUp, close: client.Close}, nil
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
