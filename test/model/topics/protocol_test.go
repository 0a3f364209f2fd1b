package topics

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

var (
	widen   = instance{messages: "ba", relays: [2]string{"a", "ab"}}
	shared  = instance{messages: "ba", relays: widen.relays, otherRoute: true}
	upgrade = instance{messages: "ba", relays: widen.relays, legacy: []string{"a", "ab"}, otherRoute: true}
)

func TestNoChangeOfTopicsBreaksAPromise(t *testing.T) {
	instances := []instance{{messages: "aba", relays: widen.relays, otherRoute: true}}
	for _, messages := range []string{"ab", "ba", "bab", "bba"}[:testsize.Pick(2, 4)] {
		for _, relays := range [][2]string{{"a", "ab"}, {"a", "b"}} {
			for _, otherRoute := range []bool{false, true} {
				instances = append(instances, instance{messages: messages, relays: relays, legacy: upgrade.legacy, otherRoute: otherRoute})
			}
		}
	}
	for _, in := range instances {
		states, broken, way := in.explore()
		t.Logf("%+v: %d states", in, states)
		if broken != "" {
			t.Errorf("%s:\n%s", broken, way)
		}
	}
}

func TestEachRuleOfTheTopicHistoryIsNeeded(t *testing.T) {
	for planted, c := range map[mistake]struct {
		in   instance
		want string
	}{
		joinOwesNothing:  {shared, deleted},
		joinKeepsLease:   {widen, overtaken},
		checkBeforeRead:  {widen, overtaken},
		checkOnlyFlag:    {widen, overtaken},
		ownTopics:        {widen, overtaken},
		noHistory:        {widen, skipped},
		gapsAreDone:      {widen, skipped},
		takeOwesNothing:  {shared, deleted},
		sendAnyTopic:     {widen, misrouted},
		skipLacking:      {widen, skipped},
		parkedUnordered:  {widen, overtaken},
		neverFail:        {widen, stuck},
		deleteFailed:     {widen, deleted},
		expiryForgets:    {shared, deleted},
		expiryKeepsLease: {widen, stuck},
		deleteUnread:     {widen, deleted},
		deleteOwed:       {shared, deleted},
		trustLegacy:      {upgrade, skipped},
		markAtPosition:   {upgrade, skipped},
		compareTopics:    {upgrade, skipped},
	} {
		c.in.mistake = planted
		if _, broken, way := c.in.explore(); broken != c.want {
			t.Errorf("if %s, the model finds %q, want %q:\n%s", planted, broken, c.want, way)
		}
	}
}
