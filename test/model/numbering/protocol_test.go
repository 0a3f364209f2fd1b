package numbering

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

var (
	several       = instance{messages: 3, sequencers: 2, relays: 2}
	frozen        = instance{messages: 3, sequencers: 2, relays: 1, freeze: true}
	reset         = instance{messages: 3, sequencers: 1, relays: 1, reset: true}
	surveyed      = instance{messages: testsize.Pick(2, 3), sequencers: 1, relays: 1, surveys: true}
	surveyedCrash = instance{messages: 2, sequencers: 1, relays: 1, surveys: true, crash: true}
	crash         = instance{messages: 3, sequencers: 1, relays: 1, crash: true}
	failover      = instance{messages: testsize.Pick(2, 3), sequencers: 1, relays: 1, failover: true}
)

func TestNoOrderOfEventsBreaksAPromiseOnMySQL(t *testing.T) {
	everything := instance{messages: 2, sequencers: 2, relays: testsize.Pick(1, 2), freeze: true, failover: true}
	for _, in := range []instance{several, frozen, reset, crash, failover, surveyed, surveyedCrash, everything} {
		states, broken, way := in.explore()
		t.Logf("%+v: %d states", in, states)
		if broken != "" {
			t.Errorf("%s:\n%s", broken, way)
		}
	}
}

func TestEachRuleOfTheNumberingIsNeeded(t *testing.T) {
	for planted, c := range map[mistake]struct {
		in   instance
		want string
	}{
		dirtyRead:         {several, phantom},
		lowWaterMark:      {several, overtaken},
		twoSnapshots:      {several, overtaken},
		deleteRange:       {several, overtaken},
		scanWaits:         {several, stuck},
		noLock:            {several, reused},
		counterBeforeLock: {several, reused},
		trustCounter:      {reset, reused},
		noTimeout:         {frozen, stuck},
		readAnywhere:      {failover, skipped},
		settleAnywhere:    {failover, skipped},
		noStartTime:       {crash, skipped},

		surveyDuringInsert: {surveyed, overtaken},
		noDirtySurvey:      {surveyed, overtaken},
		onlyDirtySurvey:    {surveyed, overtaken},
		windowAnywhere:     {surveyedCrash, overtaken},
	} {
		c.in.mistake = planted
		if _, broken, way := c.in.explore(); broken != c.want {
			t.Errorf("if %s, the model finds %q, want %q:\n%s", planted, broken, c.want, way)
		}
	}
}
