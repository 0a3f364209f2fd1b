package kafka_test

import (
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// What a transaction for each call costs beside the idempotent default, with as many
// calls at a time as a relay makes for four shards of a route; and what a lease's client
// takes, with the broker's end of its connections.
func BenchmarkFence(b *testing.B) {
	const shards, calls, partitions = 4, 8, 12
	for _, size := range []int{10, 100, 500} {
		for _, c := range []struct {
			name  string
			fence bool
		}{{"idempotent", unfenced}, {"fenced", fenced}} {
			b.Run(fmt.Sprintf("%s/%d messages", c.name, size), func(b *testing.B) {
				r := newRig(b)
				topic := r.topic(partitions, nil)
				var leases [shards]outbox.Publisher
				before := memory()
				for i := range leases {
					leases[i] = r.leaseOf(topic, c.fence, i)
					brokertest.Publish(b, leases[i], brokertest.Orders(b, 1)...)
				}
				kilobytes := (memory() - before) / shards / 1024
				msgs := brokertest.Orders(b, size)
				var callers sync.WaitGroup
				next := make(chan struct{})
				b.ResetTimer()
				for i := range calls {
					callers.Go(func() {
						for range next {
							brokertest.Publish(b, leases[i%shards], msgs...)
						}
					})
				}
				for range b.N {
					next <- struct{}{}
				}
				close(next)
				callers.Wait()
				b.ReportMetric(float64(b.N*size)/b.Elapsed().Seconds(), "messages/s")
				b.ReportMetric(kilobytes, "KB/lease")
			})
		}
	}
}

func memory() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}
