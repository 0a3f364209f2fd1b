package reshard

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/test/internal/programs"
)

// lane is the messages of one key on one route.
type lane struct{ route, key string }

// receiver is the webhook of all routes.
type receiver struct {
	url string

	mu       sync.Mutex
	arrived  map[lane][]int64
	refused  map[int64]bool // these messages fail
	streamed map[int]bool   // by shard; see expectStreaming
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{arrived: map[lane][]int64{}, refused: map[int64]bool{}, streamed: map[int]bool{}}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var payload struct {
		N        int64
		Streamed *int
	}
	_ = json.NewDecoder(request.Body).Decode(&payload) // a check of the destination has no payload
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case payload.Streamed != nil:
		r.streamed[*payload.Streamed] = true
	case r.refused[payload.N]:
		w.Header().Set("postrider-error", "permanent")
		w.WriteHeader(http.StatusBadRequest)
	case payload.N != 0:
		l := lane{request.URL.Path[1:], request.Header.Get("postrider-key")}
		r.arrived[l] = append(r.arrived[l], payload.N)
	}
}

// refuse makes these messages fail, and no others.
func (r *receiver) refuse(messages ...message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.refused)
	for _, m := range messages {
		r.refused[m.N] = true
	}
}

func (r *receiver) arrivals() map[lane][]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[lane][]int64{}
	for l, numbers := range r.arrived {
		all[l] = slices.Clone(numbers)
	}
	return all
}

// forgetRepeats keeps only the first arrival of each message so far.
func (r *receiver) forgetRepeats() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l, numbers := range r.arrived {
		r.arrived[l] = slices.Compact(numbers)
	}
}

// written returns the committed messages for which an SQL condition holds, in their order.
func (s *shop) written(condition string) map[lane][]int64 {
	all := map[lane][]int64{}
	var n int64
	var topic, key string
	rows, _ := s.pool.Query(s.t.Context(), `SELECT n, topic, key FROM written WHERE `+condition+` ORDER BY n`) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&n, &topic, &key}, func() error {
		for _, route := range routesOf[topic] {
			all[lane{route, key}] = append(all[lane{route, key}], n)
		}
		return nil
	})
	s.must(err)
	return all
}

// awaitArrival waits for the messages that are committed now, and for which an SQL condition holds.
func (s *shop) awaitArrival(condition string) {
	s.t.Helper()
	want := s.written(condition)
	programs.Eventually(s.t, "the messages arrive", nil, func() error {
		got := s.receiver.arrivals()
		for l, numbers := range want {
			for _, n := range numbers {
				if !slices.Contains(got[l], n) {
					return fmt.Errorf("message %d of %+v is missing", n, l)
				}
			}
		}
		return nil
	})
}

// finish lets the relay send everything, and stops it. Each message must have arrived once, in the order of its key.
func (s *shop) finish(relay *programs.Process) {
	s.t.Helper()
	s.awaitArrival("true")
	s.awaitNone("the relay has nothing left to send", `SELECT FROM postrider.messages WHERE state IN ('pending', 'retrying', 'blocked', 'scheduled', 'failed')`)
	relay.Stop()
	got, want := s.receiver.arrivals(), s.written("true")
	wrong := 0
	for l, numbers := range got {
		if l.key == "" {
			slices.Sort(numbers)
		}
		if !slices.Equal(numbers, want[l]) {
			if wrong++; wrong <= 5 {
				s.t.Errorf("%+v got\n%v, want\n%v", l, numbers, want[l])
			}
		}
	}
}

// keyIn returns a key of a shard.
func keyIn(prefix string, shard, shards int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, "-", i); stored.Shard(key, shards) == shard {
			return key
		}
	}
}

// expectStreaming waits until a message of each shard has come through the write-ahead log. It overwrites the payloads
// before their commit. The publication has only inserts, so a relay that polls cannot see the first payload.
func (s *shop) expectStreaming() {
	s.t.Helper()
	shards := s.shards()
	s.receiver.mu.Lock()
	clear(s.receiver.streamed)
	s.receiver.mu.Unlock()
	programs.Eventually(s.t, "the relay streams all shards", nil, func() error {
		s.receiver.mu.Lock()
		streamed := maps.Clone(s.receiver.streamed)
		s.receiver.mu.Unlock()
		var missing []int
		for shard := range shards {
			if !streamed[shard] {
				missing = append(missing, shard)
				s.exec(fmt.Sprintf(`SELECT postrider.enqueue_text('probes', '{"streamed":%d}', '%s');
					UPDATE postrider.log_%[1]d SET payload = '{}' WHERE xid = pg_current_xact_id()`, shard, keyIn("probe", shard, shards)))
			}
		}
		return programs.Unless(missing == nil, "not the shards %v", missing)
	})
}
