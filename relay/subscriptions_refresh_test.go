package relay

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// Each case is one rule of renewalRules, for one cursor.
func TestRulesOfARenewal(t *testing.T) {
	const lease = time.Second
	relayWith := func(topic string) coverage.Subscriber {
		return coverage.Subscriber{Owner: topic, Topics: []string{topic}, Lease: lease}
	}
	older, newer := relayWith("old"), relayWith("new")
	withRetention := older
	withRetention.Retention = time.Hour

	// The cursor's last lease was taken by the older relay. Then these have happened.
	nothing := func(*coverage.Cursor) {}
	held := func(c *coverage.Cursor) { c.Held = true }
	rollout := func(c *coverage.Cursor) {
		c.Held = true
		c.Subscribe(newer, 0)
		c.Subscribe(older, 0)
	}
	rolloutWithoutLease := func(c *coverage.Cursor) {
		rollout(c)
		c.Held = false
	}
	olderRelayGone := func(c *coverage.Cursor) {
		rollout(c)
		c.Now += (10 * coverage.GraceLeases * lease).Microseconds()
	}

	starting := renewalRules{isFirst: true}
	afterOutage := renewalRules{isConfigured: true}
	firstSteady := renewalRules{isSteady: true}
	steady := renewalRules{isSteady: true, isConfigured: true}

	type result struct {
		isWritten     bool
		subscriptions string // the latest last
		retention     time.Duration
	}
	for _, c := range []struct {
		rule   string
		before func(*coverage.Cursor)
		rules  renewalRules
		by     coverage.Subscriber
		want   result
	}{
		{"an unchanged route causes no write", held, steady, older, result{false, "old", 0}},
		{"new topics are written at once", held, starting, newer, result{true, "old new", 0}},
		{"a rollback makes its topics the latest", rollout, starting, older, result{true, "new old", 0}},
		{"a running relay does not", rollout, steady, older, result{false, "old new", 0}},

		{"the subscription of a relay that is gone expires", olderRelayGone, steady, newer, result{true, "new", 0}},
		{"not right after an outage of the store", olderRelayGone, afterOutage, newer, result{true, "old new", 0}},
		{"but in a single run", olderRelayGone, renewalRules{isFirst: true, isSingleRun: true}, newer, result{true, "new", 0}},

		{"a cursor without a lease gets its new topics", rolloutWithoutLease, steady, older, result{true, "old new", 0}},
		{"a relay that is not steady leaves that to its leases", rolloutWithoutLease, afterOutage, older, result{false, "old new", 0}},

		{"a starting relay leaves its settings to its leases", nothing, starting, withRetention, result{false, "old", 0}},
		{"it stores them when it is steady", held, firstSteady, withRetention, result{true, "old", time.Hour}},
		{"only once", held, steady, withRetention, result{false, "old", 0}},
	} {
		cursor := &coverage.Cursor{Route: "orders", Topics: older.Topics, Now: time.Hour.Microseconds()}
		if _, err := cursor.Acquire(&coverage.Request{Subscriber: older}, older.Topics); err != nil {
			t.Fatal(err)
		}
		c.before(cursor)
		cursor.Encode()

		got := result{isWritten: c.rules.preview(cursor, c.by)}
		var topics []string
		for _, s := range cursor.Subscriptions() {
			topics = append(topics, s.Topics...)
		}
		got.subscriptions = strings.Join(topics, " ")
		got.retention = cursor.Retention()
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", c.rule, got, c.want)
		}
	}
}
