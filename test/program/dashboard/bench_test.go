package dashboard_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
)

// BenchmarkPages loads each page with 5 million messages. 1 million of them have failed, and 50,000
// are blocked. Each load uses a new dashboard, so that it finds nothing in memory. page-ms is the
// median time until the page arrives, and whole-ms until all its figures are there.
func BenchmarkPages(b *testing.B) {
	b.Run("postgres", func(b *testing.B) {
		o := incident.Postgres(b, pgtest.Database(b))
		fill(b, o, "gen_random_uuid()", "convert_to('"+incident.Payload+"', 'UTF8')")
		o.Exec("VACUUM ANALYZE")
		loadPages(b, o)
	})
	b.Run("sqlite", func(b *testing.B) {
		o := incident.SQLite(b)
		fill(b, o, "randomblob(16)", "CAST('"+incident.Payload+"' AS BLOB)")
		loadPages(b, o)
	})
}

func fill(b *testing.B, o *incident.Outbox, id, payload string) {
	o.Relay("one")()
	shards := o.Count("cursor") / 2
	each := 5_000_000 / shards
	for shard := range shards {
		o.Exec(fmt.Sprintf(`WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < %d)
			INSERT INTO @log_%d (id, topic, key, type, payload, content_type, headers) SELECT %s, 'orders', 'k' || (n / 100 %% 1000), 'order.created', %s, 'application/json', '{}' FROM numbers`, each, shard, id, payload))
		o.Exec(fmt.Sprintf(`INSERT INTO @parked (route, shard, seq, state, closes, attempts, error, changed_at, key, id, topic, type, payload, content_type, headers, created_at)
			SELECT 'orders', %[1]d, seq, CASE WHEN seq %% 5 = 0 THEN 'failed' ELSE 'blocked' END, seq %% 100 = 99 OR seq %% 100 = 5 AND seq < 100000, 10,
				'record ' || seq || CASE seq %% 3 WHEN 0 THEN ' is too large' WHEN 1 THEN ' has no schema' ELSE ' has no leader' END,
				created_at, key, id, topic, type, payload, content_type, headers, created_at FROM @log_%[1]d WHERE seq %% 5 = 0 OR seq %% 100 = 99`, shard))
	}
	o.Exec(fmt.Sprint("UPDATE @cursor SET pos = ", each))
	if _, err := admin.New(o.Admin).Act(b.Context(), admin.Request{Action: admin.Discard, Filter: admin.Filter{Key: new("k7")}}); err != nil {
		b.Fatal(err)
	}
}

func loadPages(b *testing.B, o *incident.Outbox) {
	for _, page := range []string{
		"", "routes", "relays", "keys", "audit", "entry?id=1", "message?id=0/99", "messages", "messages?state=failed", "messages?state=sent&since=1h",
		"messages?error=leader", "messages?key=k500", "messages?type=none", "failures",
	} {
		b.Run(cmp.Or(page, "overview"), func(b *testing.B) {
			var first, whole []float64
			for b.Loop() {
				c := newClient(b, o.Dashboard(dashboard.Config{}))
				began := time.Now()
				code, text := c.do("GET", page, "")
				first = append(first, time.Since(began).Seconds()*1000)
				for strings.Contains(text, "data-incomplete") {
					time.Sleep(50 * time.Millisecond)
					code, text = c.do("GET", page, "")
				}
				whole = append(whole, time.Since(began).Seconds()*1000)
				if code != 200 {
					b.Fatal(text)
				}
			}
			b.ReportMetric(median(first), "page-ms")
			b.ReportMetric(slices.Max(first), "slowest-page-ms")
			b.ReportMetric(median(whole), "whole-ms")
		})
	}
}

// BenchmarkReceipts sends 100,000 waiting messages to a broker that answers at once. Each round does
// that without receipts and with them.
func BenchmarkReceipts(b *testing.B) {
	const messages = 100_000
	for name, open := range map[string]func(testing.TB) *incident.Outbox{
		"sqlite":   incident.SQLite,
		"postgres": func(t testing.TB) *incident.Outbox { return incident.Postgres(t, pgtest.Database(t)) },
	} {
		b.Run(name, func(b *testing.B) {
			rates := map[bool][]float64{}
			for b.Loop() {
				for _, none := range []bool{true, false} {
					o := open(b)
					o.NoReceipts = none
					for range messages / 1000 {
						o.Enqueue(slices.Repeat([]outbox.Message{{Topic: "orders", Payload: []byte(incident.Payload)}}, 1000)...)
					}
					began := time.Now()
					stop := o.Relay("one")
					for o.Sent.Load() < messages {
						time.Sleep(time.Millisecond)
					}
					stop()
					rates[none] = append(rates[none], messages/time.Since(began).Seconds())
				}
			}
			b.ReportMetric(median(rates[true]), "without/s")
			b.ReportMetric(median(rates[false]), "with/s")
		})
	}
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}
