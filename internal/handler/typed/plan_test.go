package typed

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay"
)

func TestOptionsOfOneNameReachItsRoute(t *testing.T) {
	nothing := func(context.Context, any, []Delivery) error { return nil }
	retries := Options{MaxAttempts: 1, RetryInitial: time.Second, RetryFactor: 3, RetryMax: time.Minute, RetryJitter: 0.5}
	others := Options{
		MaxAttempts: 1, Concurrency: 6, Rate: 7, TotalRate: 8, InboxRetention: time.Hour,
		Order: relay.OrderNone, OnFailure: relay.Hold, Start: relay.StartNow, TenantHeader: "tenant",
	}
	want := relay.Route{
		Name: "billing", Topics: []string{"orders", "refunds"},
		Retry:       relay.RetryPolicy{MaxAttempts: 1, Initial: time.Second, Factor: 3, Max: time.Minute, Jitter: 0.5},
		Concurrency: 6, Rate: 7, TotalRate: 8, InboxRetention: time.Hour,
		Order: relay.OrderNone, OnFailure: relay.Hold, Start: relay.StartNow, TenantHeader: "tenant",
	}
	for _, kind := range []Kind{Handle, HandleWithoutTx, HandleBatch} {
		plan, err := NewPlan(Settings{}, []Definition{
			{Kind: kind, Name: "billing", Topic: &Topic{Name: "orders"}, Func: nothing, Options: []Options{retries}},
			{Kind: kind, Name: "billing", Topic: &Topic{Name: "refunds"}, Func: nothing, Options: []Options{others}},
		})
		if err != nil || len(plan.Routes) != 1 {
			t.Fatalf("%s: %+v, %v", kind, plan, err)
		}
		got := plan.Routes[0]
		inbox := got.Publisher.(contract.HandlerPublisher).Inbox()
		got.Publisher = nil
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the route is %+v, want %+v", kind, got, want)
		}
		if inbox.Keep != time.Hour || inbox.Forget == nil || inbox.Err != nil {
			t.Errorf("%s: the inbox does not forget after an hour: %+v", kind, inbox)
		}
		sharesPool, batched := inbox.Reserve != nil, inbox.BatchSize == contract.DefaultBatchSize
		if sharesPool != (kind != HandleWithoutTx) || batched != (kind == HandleBatch) {
			t.Errorf("%s: it shares the pool: %t; its batch size is %d", kind, sharesPool, inbox.BatchSize)
		}
	}
}
