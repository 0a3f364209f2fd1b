//go:build unix

// Package contract tests what handlers promise in every language:
//
//  1. A message is sent exactly when its handler's whole transaction has committed.
//  2. A worker makes progress, or says why not.
//  3. An attempt is spent only on what the message causes.
//  4. A worker leaves the application its connections, signals and context.
//  5. One call and its child serve many handlers.
//  6. A message never runs twice at once while both workers are healthy.
//  7. A long call delays only its own key, also during a deploy.
//  8. A hung call or a dead connection does not stop a worker.
//  9. A deploy changes no call's result, and a worker that joins gets its share.
//  10. Each call starts as a request would, without what an earlier call has left in its context.
//  11. A handler skips only the event types that it lists as ignored.
//  12. A message that would fail or expire goes to the give-up function, and only one of the two commits.
//  13. Each time of a schedule has one run, and a failed run does not block the next.
//
// Each scenario is written once, and has a subtest for each variant: a worker of testdata (go, node,
// threads, asyncio, django) with a kind of handler (untyped, handle, call, batch, and Django's task).
// To leave a variant out, a scenario's scope must give a reason. A worker is set up by a description,
// and each message lists the steps that its handler takes.
//
// Outside the whole matrix, a scenario runs for two variants. But if -run has a slash, it selects
// from all of them. Use -patience to give up early on what fails:
//
//	go test ./test/clients/contract -run '/node' -patience 20s
//	go test ./test/clients/contract -run 'Timeout//batch'
//	go test ./test/clients/contract -run '/'
//
// Select Go with '/^go', because '/go' also matches django.
package contract

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

var patience = flag.Duration("patience", programs.Patience, "how long a scenario waits for what must happen")

// parallelScenarios is above the number of processors, because scenarios mostly wait for timeouts.
const parallelScenarios = "10"

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	err := flag.Set("test.parallel", parallelScenarios) // the command line is parsed later, and wins
	if err == nil {
		buildDir, err = os.MkdirTemp("", "contract-")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(buildDir)
	if code := programs.Main(m, programs.Postrider); code != 0 {
		return code
	}
	if err := checkSamples(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// scale multiplies the number of messages in the scenarios for batches.
func scale() int { return testsize.Pick(1, 100) }

func eventually(t *testing.T, what string, condition func() error) {
	t.Helper()
	programs.Within(t, *patience, what, nil, condition)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
