package outboxtest_test

import (
	"slices"

	"github.com/postrider/postrider/internal/defaults"
)

// scenario is a case of the section "helpers" in clients/vectors.json, which explains the fields.
type scenario struct {
	name     string
	options  options
	outcomes map[string][]string
	steps    []step

	// forRelay states a default that the relay has only without any retry option, and so never without jitter.
	forRelay options
}

type options struct {
	MaxAttempts  int     `json:"max_attempts,omitempty"`
	RetryInitial float64 `json:"retry_initial,omitempty"`
	RetryFactor  float64 `json:"retry_factor,omitempty"`
	RetryMax     float64 `json:"retry_max,omitempty"`
	Order        string  `json:"order,omitempty"`
	OnFailure    string  `json:"on_failure,omitempty"`
	BatchSize    int     `json:"batch_size,omitempty"`
	GiveUp       bool    `json:"give_up,omitempty"`
}

// step has one action. The relay supplies Calls and Failed.
type step struct {
	Enqueue  []message `json:"enqueue,omitempty"`
	Schedule []message `json:"schedule,omitempty"`
	Cancel   string    `json:"cancel,omitempty"`
	Advance  float64   `json:"advance,omitempty"`
	Calls    []string  `json:"calls,omitempty"`
	Failed   []string  `json:"failed,omitempty"`
}

type message struct {
	Name      string  `json:"name"`
	NotBefore float64 `json:"notBefore,omitempty"`
	Expires   float64 `json:"expires,omitempty"`
	Latest    float64 `json:"latest,omitempty"`
}

// minute is in seconds. In Node.js and Python real time passes too, so a step that expects a message
// or timer not to be due yet stays five minutes before its time.
const minute = 60

func enqueue(names ...string) (s step) {
	for _, name := range names {
		s.Enqueue = append(s.Enqueue, message{Name: name})
	}
	return s
}

// afterDelays enqueues a1, and stops half a second before and at the end of each delay.
func afterDelays(delays ...float64) []step {
	steps := []step{enqueue("a1")}
	for _, delay := range delays {
		steps = append(steps, step{Advance: delay - 0.5}, step{Advance: 0.5})
	}
	return steps
}

func errorsOf(name string, n int) map[string][]string {
	return map[string][]string{name: slices.Repeat([]string{"error"}, n)}
}

var scenarios = []scenario{
	{
		name:     "a retry delays its key and no other",
		outcomes: errorsOf("a2", 1),
		steps:    []step{enqueue("a1", "a2", "b1", "a3", "b2"), enqueue("a4", "b3"), {Advance: 1}},
	},
	{
		name:     "without order, a retry delays nothing",
		options:  options{Order: "none"},
		outcomes: errorsOf("a1", 1),
		steps:    []step{enqueue("a1"), enqueue("a2"), {Advance: 1}},
	},
	{
		name:     "the default delays and attempts with release",
		options:  options{OnFailure: "release"},
		outcomes: errorsOf("a1", 11),
		steps:    afterDelays(1, 2, 4, 8, 16, 32, 64, 128, 256, 512),
	},
	{
		name:     "the default attempts before a give-up function",
		options:  options{GiveUp: true},
		outcomes: errorsOf("a1", 10),
		steps:    afterDelays(1, 2, 4, 8, 16, 32, 64, 128, 256),
	},
	{
		name:     "the default delays and attempts if a failure would block the key",
		outcomes: errorsOf("a1", 26),
		forRelay: options{MaxAttempts: defaults.BlockingMaxAttempts, RetryMax: defaults.BlockingRetryMax.Seconds()},
		steps: slices.Concat(afterDelays(1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 3600),
			slices.Repeat([]step{{Advance: 61 * minute}}, 12)),
	},
	{
		name:     "the default longest delay",
		options:  options{RetryInitial: 200},
		outcomes: errorsOf("a1", 3),
		steps:    afterDelays(200, 300, 300),
	},
	{
		name:     "a first delay above the default longest one",
		options:  options{RetryInitial: 400},
		outcomes: errorsOf("a1", 2),
		steps:    afterDelays(400, 400),
	},
	{
		name:     "delays of the handler's options",
		options:  options{RetryInitial: 60, RetryFactor: 3, RetryMax: 200},
		outcomes: errorsOf("a1", 3),
		steps:    afterDelays(60, 180, 200),
	},
	{
		name:     "with release, the last attempt frees the key",
		options:  options{MaxAttempts: 2, OnFailure: "release"},
		outcomes: errorsOf("a1", 3),
		steps:    []step{enqueue("a1", "a2"), {Advance: 1}, {Advance: 10 * minute}},
	},
	{
		name:     "a failed message holds its key",
		options:  options{MaxAttempts: 1},
		outcomes: errorsOf("a1", 1),
		steps:    []step{enqueue("a1", "a2", "b1"), enqueue("a3", "b2"), {Advance: 10 * minute}},
	},
	{
		name:     "a permanent error fails at once",
		outcomes: map[string][]string{"a1": {"permanent"}},
		steps:    []step{enqueue("a1", "a2"), {Advance: 10 * minute}},
	},
	{
		name:     "a snooze delays its key, and uses no attempt",
		options:  options{MaxAttempts: 2},
		outcomes: map[string][]string{"a1": {"snooze", "error", "snooze"}},
		steps: []step{
			enqueue("a1", "a2", "b1"), {Advance: 15 * minute}, {Advance: 5 * minute}, {Advance: 1}, {Advance: 20 * minute},
		},
	},
	{
		name:     "a message expires while it waits",
		outcomes: map[string][]string{"a1": {"snooze"}, "b1": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1"}, {Name: "a2", Expires: 10 * minute}, {Name: "a3"}}},
			{Enqueue: []message{{Name: "b1", Expires: 10 * minute}, {Name: "b2"}}},
			{Advance: 15 * minute}, {Advance: 6 * minute},
		},
	},
	{
		name:     "a batch that fails is split, and is never the last attempt",
		options:  options{MaxAttempts: 1, BatchSize: 2, OnFailure: "release"},
		outcomes: map[string][]string{"a1 a2": {"error"}, "a1": {"error"}},
		steps:    []step{enqueue("a1", "a2"), enqueue("a3", "a4", "a5")},
	},
	{
		name: "scheduled messages come in the order of their times, and delay no other",
		steps: []step{
			{Enqueue: []message{{Name: "a1", NotBefore: 12 * minute}, {Name: "a2", NotBefore: 10 * minute}, {Name: "a3"}}},
			{Advance: 5 * minute}, {Advance: 10 * minute},
		},
	},
	{
		name:     "a scheduled message waits behind those that were enqueued before its time",
		outcomes: map[string][]string{"a2": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1", NotBefore: 10 * minute}, {Name: "a2"}, {Name: "a3"}}},
			{Advance: 15 * minute}, {Advance: 5 * minute},
		},
	},
	{
		name:     "a scheduled message delays those that are enqueued after its time",
		outcomes: map[string][]string{"a1": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1", NotBefore: 10 * minute}}},
			{Advance: 11 * minute}, enqueue("a2"), {Advance: 21 * minute},
		},
	},
	{
		name:     "timers and scheduled messages wait for their key in the order of their times",
		outcomes: map[string][]string{"a1": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1"}, {Name: "a2", NotBefore: 6 * minute}}},
			{Schedule: []message{{Name: "a3", NotBefore: 12 * minute}}},
			{Advance: 15 * minute}, {Advance: 5 * minute},
		},
	},
	{
		name: "a timer fires once, unless it is replaced or cancelled",
		steps: []step{
			{Schedule: []message{{Name: "a1", NotBefore: 10 * minute}, {Name: "b1", NotBefore: 10 * minute}, {Name: "c1", NotBefore: 10 * minute}}},
			{Advance: 5 * minute}, {Cancel: "b"},
			{Schedule: []message{{Name: "c2", NotBefore: 15 * minute}}},
			{Advance: 10 * minute}, {Advance: 10 * minute}, {Advance: 10 * minute},
		},
	},
	{
		name: "latest holds until the timer fires",
		steps: []step{
			{Schedule: []message{{Name: "a1", NotBefore: 10 * minute, Latest: 20 * minute}}},
			{Schedule: []message{{Name: "a2", NotBefore: 50 * minute, Latest: 60 * minute}}},
			{Schedule: []message{{Name: "a3", NotBefore: 50 * minute}}},
			{Advance: 15 * minute}, {Advance: 6 * minute},
			{Schedule: []message{{Name: "a4", NotBefore: 20 * minute}}},
			{Advance: 15 * minute}, {Advance: 6 * minute},
		},
	},
	{
		name:     "a fired timer waits for its key, and is retried",
		options:  options{RetryInitial: 10 * minute},
		outcomes: map[string][]string{"a1": {"snooze"}, "a2": {"error"}},
		steps: []step{
			{Schedule: []message{{Name: "a2", NotBefore: 10 * minute}}},
			enqueue("a1"), {Advance: 15 * minute}, {Advance: 5 * minute}, {Advance: 10 * minute},
		},
	},
	{
		name:     "a message is given up after its last attempt or a permanent error, and its key goes on",
		options:  options{MaxAttempts: 2, GiveUp: true},
		outcomes: map[string][]string{"a1": {"error", "error"}, "b1": {"permanent"}},
		steps:    []step{enqueue("a1", "a2", "b1", "b2"), {Advance: 1}, {Advance: 10 * minute}},
	},
	{
		name:     "a give-up function has one attempt, and its message then holds its key",
		options:  options{GiveUp: true},
		outcomes: map[string][]string{"a1": {"permanent"}, "give up a1": {"error"}},
		steps:    []step{enqueue("a1", "a2"), {Advance: 10 * minute}},
	},
	{
		name:     "a give-up function can snooze, also after the expiry",
		options:  options{GiveUp: true},
		outcomes: map[string][]string{"a1": {"permanent"}, "give up a1": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1", Expires: 10 * minute}, {Name: "a2"}}},
			{Advance: 15 * minute}, {Advance: 6 * minute},
		},
	},
	{
		name:     "an expired message is given up in its key's order",
		options:  options{GiveUp: true},
		outcomes: map[string][]string{"a1": {"snooze"}, "b1": {"snooze"}},
		steps: []step{
			{Enqueue: []message{{Name: "a1"}, {Name: "a2", Expires: 10 * minute}, {Name: "a3"}}},
			{Enqueue: []message{{Name: "b1", Expires: 10 * minute}, {Name: "b2"}}},
			{Advance: 15 * minute}, {Advance: 6 * minute},
		},
	},
	{
		name:     "a message of a batch is given up alone",
		options:  options{BatchSize: 2, GiveUp: true},
		outcomes: map[string][]string{"a1 a2": {"permanent"}, "a1": {"permanent"}},
		steps:    []step{enqueue("a1", "a2"), {Advance: 10 * minute}},
	},
	{
		name:     "messages without a key do not block each other",
		outcomes: map[string][]string{"_1": {"permanent"}, "_2": {"snooze"}},
		steps:    []step{enqueue("_1"), enqueue("_2"), enqueue("_3")},
	},
}
