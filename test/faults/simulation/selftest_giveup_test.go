package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// oneGiveUp has two messages of a key. The handler refuses the first, and its give-up function answers as given.
func oneGiveUp(a answer) plan {
	return plan{Routes: givingUpHandler(receiver{}, a), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 2, PerTransaction: 2, Answers: []answer{permanent, accepted}}},
	}}
}

// ofGiveUp returns a case that falsifies the handler's attempt or the give-up function's in oneGiveUp.
func ofGiveUp(name string, want rule, a answer, falsify func(m *message, handled, givenUp *attempt)) falsification {
	return falsification{name, want, oneGiveUp(a), func(first, _ *message) { falsify(first, first.on[0].attempts[0], first.on[0].attempts[1]) }}
}

var falsifiedGiveUps = []falsification{
	ofGiveUp("given up too early", ruleGiveUp, accepted, func(_ *message, handled, _ *attempt) { handled.answer = retryable }),
	ofGiveUp("given up in a batch", ruleGiveUp, accepted, func(_ *message, _, givenUp *attempt) { givenUp.batch = 2 }),
	ofGiveUp("given up without a function", ruleGiveUp, accepted, func(m *message, _, givenUp *attempt) {
		m.eventType, givenUp.by.routes = addedType, addedFunction(0, 1).Routes
	}),
	ofGiveUp("given up with a false state", ruleGiveUp, accepted, func(_ *message, _, givenUp *attempt) {
		givenUp.told.Failure = &contract.Failure{State: outbox.StateExpired, Error: expiredError}
	}),
	ofGiveUp("given up with a false error", ruleGiveUp, accepted, func(_ *message, _, givenUp *attempt) { givenUp.told.Failure.Error = "other" }),
	ofGiveUp("given up after a commit", ruleRepeated, accepted, func(_ *message, handled, _ *attempt) { handled.answer = accepted }),
	ofGiveUp("given up after an erasure", ruleOperator, accepted, func(m *message, handled, givenUp *attempt) {
		m.erased, givenUp.from = &handled.span, givenUp.from+time.Second
	}),
	ofGiveUp("given up out of order", ruleOrder, accepted, func(m *message, _, givenUp *attempt) {
		m.expires, givenUp.arrival = givenUp.from, givenUp.arrival+10
	}),
	ofGiveUp("given up and not counted", ruleRelayCount, accepted, func(_ *message, _, givenUp *attempt) { clear(givenUp.by.givenUp) }),
	ofGiveUp("expired and not given up", ruleGiveUp, accepted, func(m *message, _, givenUp *attempt) {
		m.on[0].endings = []ending{{at: givenUp.to, by: givenUp.by, state: outbox.StateExpired}}
	}),
	ofGiveUp("failed and not given up", ruleGiveUp, retryable, func(_ *message, _, givenUp *attempt) { givenUp.answer = snoozed }),
	ofGiveUp("failed with one error", ruleGiveUp, retryable, func(m *message, _, _ *attempt) { m.on[0].endings[0].error = string(permanent) }),
	ofGiveUp("handled after a snoozed give-up", ruleGiveUp, snoozed, func(m *message, _, _ *attempt) { m.on[0].first.told.Failure = nil }),
	{"attempt for a missing function", ruleAttempts, addedFunction(time.Second, 1), func(first, _ *message) {
		d := &first.on[0]
		d.charges = []charge{{at: time.Minute, by: d.first.by, attempts: 1}}
	}},
}
