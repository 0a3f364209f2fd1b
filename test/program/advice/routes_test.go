package advice_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/redisserver"
)

const (
	pending   = outbox.StatePending
	retrying  = outbox.StateRetrying
	scheduled = outbox.StateScheduled
	sent      = outbox.StateSent
	failed    = outbox.StateFailed
	expired   = outbox.StateExpired
	discarded = outbox.StateDiscarded
)

// reject lets the route shop answer the message bad-1 with an error, and send good-1. The bystander has
// the same messages, and bad-1 fails there.
func reject(answer error, state outbox.State) func(*fixture) {
	return func(f *fixture) {
		f.answer("shop", answer)
		f.serve("shop", "orders")
		f.enqueue("orders", "good-1")
		f.await(states{"shop/good-1": sent, bystander + "/good-1": sent})
		f.enqueue("orders", "bad-1")
		f.await(states{"shop/bad-1": state, bystander + "/bad-1": failed})
	}
}

func fixCause(f *fixture) { f.answer("shop", nil) }

// abandon leaves a message of the topic on the route shop, which has no relay.
func abandon(topic string) func(*fixture) {
	return func(f *fixture) {
		f.serve("shop", topic)
		f.stop("shop")
		f.enqueue(topic, "good-1")
		if topic == "orders" {
			f.await(states{bystander + "/good-1": sent})
		}
	}
}

// relayOnce runs the program's relay until it has nothing to do. Then it enqueues a message.
func relayOnce(f *fixture, flags ...string) {
	f.mustRun(append([]string{"relay", "--once"}, flags...)...)
	f.enqueue("orders", "good-1")
	f.await(states{bystander + "/good-1": sent})
}

// webhook returns a destination that accepts every message.
func webhook(f *fixture) string {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	f.Cleanup(receiver.Close)
	return receiver.URL + "#signed=false&allow=127.0.0.1"
}

// duplicate lets a second route send what the route shop sends.
func duplicate(route string) func(*fixture) {
	return func(f *fixture) {
		f.placeholders = map[string]string{"NAME": route}
		f.serve("shop", "orders")
		f.start = relay.StartBeginning
		f.serveTo("kafka://broker.example/shop", route, "orders")
		f.enqueue("orders", "good-1")
		f.await(states{"shop/good-1": sent, route + "/good-1": sent, bystander + "/good-1": sent})
	}
}

func routeIncidents() []incident {
	onShop := func(kind admin.Kind) problem { return problem{kind: kind, route: "shop"} }
	return []incident{
		{
			name: "failed", stage: reject(errPermanent, failed), problem: onShop(admin.KindFailed),
			shows: map[string][]string{"list --route --state failed": {"bad-1", "the order is invalid"}},
			fixes: map[string]fix{
				"retry --route":                  {before: fixCause, changes: states{"shop/bad-1": sent}},
				"discard --route --state failed": {changes: states{"shop/bad-1": discarded}},
			},
		},
		{
			name: "failed, and a later message waits", problem: onShop(admin.KindFailed),
			stage: func(f *fixture) {
				reject(errPermanent, failed)(f)
				f.write(outbox.Message{Topic: "orders", Key: "bad-1", Type: later})
				f.await(states{"shop/bad-1/later": outbox.StateBlocked, bystander + "/bad-1/later": outbox.StateBlocked})
			},
			shows: map[string][]string{"keys --route": {"bad-1", "the order is invalid", "postrider release"}},
			fixes: map[string]fix{
				"retry --route":                  {before: fixCause, changes: states{"shop/bad-1": sent, "shop/bad-1/later": sent}},
				"release --route":                {before: fixCause, changes: states{"shop/bad-1/later": sent}, raises: []problem{onShop(admin.KindFailed)}},
				"discard --route --state failed": {before: fixCause, changes: states{"shop/bad-1": discarded, "shop/bad-1/later": sent}},
			},
		},
		{
			name: "retrying", stage: reject(errRetryable, retrying), problem: onShop(admin.KindRetrying),
			shows: map[string][]string{"list --route --state retrying": {"bad-1", "the order is locked"}},
		},
		{
			name: "a long retry, and a later message waits", problem: onShop(admin.KindRetrying),
			stage: func(f *fixture) {
				reject(errRetryable, retrying)(f)
				f.write(outbox.Message{Topic: "orders", Key: "bad-1", Type: later})
				f.await(states{"shop/bad-1/later": outbox.StateBlocked, bystander + "/bad-1/later": outbox.StateBlocked})
				f.exec(`UPDATE postrider_parked SET attempts = 10, due = changed_at + 3600000000 WHERE route = 'shop' AND state = 'retrying'`)
			},
			shows: map[string][]string{"keys --route": {"bad-1", "postrider release"}, "list --route --state retrying": {"blocks its key"}},
			fixes: map[string]fix{
				"retry --route --state retrying": {before: fixCause, changes: states{"shop/bad-1": sent, "shop/bad-1/later": sent}},
				"release --route --state retrying": {
					before: fixCause, changes: states{"shop/bad-1": failed, "shop/bad-1/later": sent}, raises: []problem{onShop(admin.KindFailed)},
				},
			},
		},
		{
			name: "snoozed", stage: reject(outbox.Snooze(time.Hour, nil), retrying), problem: onShop(admin.KindRetrying),
			shows: map[string][]string{"list --route --state retrying --wide": {"bad-1"}},
		},
		{
			name: "no function", problem: onShop(admin.KindNoFunction),
			stage: reject(outbox.Permanent(fmt.Errorf(`%w topic "orders" without a type`, contract.ErrNoFunction)), failed),
			shows: map[string][]string{"list --route --state retrying,failed --wide --error": {"bad-1", "without a type"}},
			fixes: map[string]fix{
				"retry --route --state failed --error": {before: fixCause, changes: states{"shop/bad-1": sent}, alsoEnds: []problem{onShop(admin.KindFailed)}},
			},
		},
		{
			name: "committed halfway", stage: reject(outbox.Permanent(contract.ErrIncomplete), failed), problem: onShop(admin.KindFailed),
			shows: map[string][]string{"list --route --state failed --error": {"bad-1"}},
			fixes: map[string]fix{"discard --route --state failed --error": {changes: states{"shop/bad-1": discarded}}},
		},
		{
			name: "outage", stage: reject(errOutage, pending), problem: onShop(admin.KindAway),
			shows: map[string][]string{"doctor": {"connection refused"}},
		},
		{
			name: "late", stage: reject(errHang, pending), problem: onShop(admin.KindStuck),
			shows: map[string][]string{"list --route --state pending --wide": {"bad-1"}, "keys --route": nil},
		},
		{
			name: "overdue", problem: onShop(admin.KindStuck),
			stage: func(f *fixture) {
				f.answer("shop", errHang)
				f.serve("shop", "reminders")
				f.write(outbox.Message{Topic: "reminders", Key: "bad-1", NotBefore: time.Now().Add(time.Hour)})
				f.await(states{"shop/bad-1": scheduled})
				f.exec(`UPDATE postrider_parked SET due = due - 3601000000 WHERE route = 'shop'`)
			},
			shows: map[string][]string{"list --route --state scheduled,retrying --wide": {"bad-1"}},
		},
		{
			name: "expired", problem: onShop("expired"),
			stage: func(f *fixture) {
				reject(errPermanent, failed)(f)
				f.write(outbox.Message{Topic: "orders", Key: "old-1", Expires: time.Now().Add(-time.Hour)})
				f.await(states{"shop/old-1": expired, bystander + "/old-1": expired})
			},
			shows: map[string][]string{"list --route --state expired": {"old-1"}},
			fixes: map[string]fix{"retry --route --state expired": {changes: states{"shop/old-1": sent}}},
		},
		{
			name: "paused", problem: onShop(admin.KindPaused),
			stage: func(f *fixture) {
				abandon("orders")(f)
				f.mustRun("pause", "shop")
				f.mustRun("pause", bystander)
				f.serve("shop", "orders")
			},
			fixes: map[string]fix{"resume": {resumes: "shop", changes: states{"shop/good-1": sent}}},
		},
		{
			name: "no relay, and another route has the topic", stage: abandon("orders"), problem: onShop(admin.KindOrphaned),
			fixes: map[string]fix{"route remove": {removes: "shop"}},
		},
		{
			name: "no relay, and no other route has the topic", stage: abandon("mail"), problem: onShop(admin.KindOrphaned),
			fixes: map[string]fix{"route remove": {removes: "shop", raises: []problem{{kind: admin.KindUnrouted, topic: "mail"}}}},
		},
		{
			name: "no relay for a route that keeps every message", problem: onShop(admin.KindOrphaned),
			stage: func(f *fixture) {
				f.serve("shop", "**")
				f.stop("shop")
				f.enqueue("orders", "good-1")
				f.await(states{bystander + "/good-1": sent})
			},
			fixes: map[string]fix{"route remove": {removes: "shop"}},
		},
		{
			name: "no relay for a broker", problem: onShop(admin.KindOrphaned),
			stage: func(f *fixture) {
				redis := redisserver.ForTest(f, redisserver.Options{})
				client := redis.Client()
				defer client.Close()
				f.must(client.ConfigSet(f.Context(), "requirepass", "").Err()) // status prints no URL that had a password
				relayOnce(f, "--route", "shop", "--to", "redis://"+redis.Addr()+"/0?stream=orders")
			},
			fixes: map[string]fix{"relay --to --route": {changes: states{"shop/good-1": sent}}},
		},
		{
			name: "no relay for a webhook", problem: onShop(admin.KindOrphaned),
			stage: func(f *fixture) {
				to := webhook(f)
				f.placeholders = map[string]string{"DESTINATION": cmdline.Quote(to)}
				relayOnce(f, "--route", "shop", "--to", to)
			},
			fixes: map[string]fix{"relay --to --route": {changes: states{"shop/good-1": sent}}},
		},
		{
			name: "no relay for a configured route", problem: onShop(admin.KindOrphaned),
			stage: func(f *fixture) {
				file := filepath.Join(f.TempDir(), "the shop.yaml")
				f.must(os.WriteFile(file, fmt.Appendf(nil, "routes: [{name: shop, topics: [orders], to: %q}]", webhook(f)), 0o600))
				f.statusFlags = []string{"--config", file}
				relayOnce(f, f.statusFlags...)
			},
			fixes: map[string]fix{"relay --config": {changes: states{"shop/good-1": sent}}},
		},
		{
			name: "duplicate", stage: duplicate("shop-v2"), problem: problem{kind: admin.KindDuplicate, route: "shop-v2"},
			fixes: map[string]fix{"route remove": {before: func(f *fixture) { f.stop("shop-v2") }, removes: "shop-v2"}},
		},
		{
			name: "duplicate without --route", stage: duplicate("default"), problem: problem{kind: admin.KindDuplicate, route: "default"},
			fixes: map[string]fix{"route remove": {before: func(f *fixture) { f.stop("default") }, removes: "default"}},
		},
	}
}
