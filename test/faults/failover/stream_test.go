package failover

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/test/internal/redisserver"
)

// stream is a destination on Redis. Unlike a webhook, it takes runs of a busy key.
type stream struct {
	t      *testing.T
	client *redis.Client
	last   string // id of the last entry that was read
}

func newStreamReceiver(t *testing.T) *receiver {
	server := redisserver.ForTest(t, redisserver.Options{})
	s := &stream{t, server.Client(), "0"}
	t.Cleanup(func() { _ = s.client.Close() })
	return &receiver{to: server.URL() + "?stream=orders", arrivals: map[string]*arrival{}, stream: s}
}

// read reports the entries that are new.
func (s *stream) read(arrived func(id string, at time.Time)) {
	entries, err := s.client.XRange(s.t.Context(), "orders", "("+s.last, "+").Result()
	must(s.t, err)
	for _, e := range entries {
		at, err := strconv.ParseInt(strings.Split(e.ID, "-")[0], 10, 64)
		must(s.t, err)
		arrived(e.Values["postrider-id"].(string), time.UnixMilli(at))
		s.last = e.ID
	}
}

func (s *stream) block(blocked bool) {
	must(s.t, s.client.ConfigSet(s.t.Context(), "min-replicas-to-write", map[bool]string{true: "1", false: "0"}[blocked]).Err())
}

func (s *stream) hadRuns() bool {
	return strings.Contains(s.client.Info(s.t.Context(), "commandstats").Val(), "cmdstat_eval:")
}
