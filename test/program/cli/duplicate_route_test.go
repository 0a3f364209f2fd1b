package cli_test

import (
	"slices"
	"strings"
	"testing"
)

// A relay without --route would create a second route. It is refused once the first has sent a message. Otherwise the
// advice of status undoes that, and loses nothing.
func TestForgottenRouteFlag(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		once := []string{"relay", "--once", "--db", db, "--to", "sqs://" + s.queue}
		relay := func(args ...string) { s.world().run(t, slices.Concat(once, args)...).wantExit(0) }
		relay("--route", "orders")
		relay()
		const text = "it has the same destination as route orders"
		s.fails(0, []string{"status", "--check", "--once"}, "route default: "+text, "Both send to sqs://"+s.queue, "postrider route remove default --db ")
		if out := s.world().run(t, "doctor", "--db", db).stdout.String(); !strings.Contains(out, text) {
			t.Errorf("doctor: %s", out)
		}

		s.purge()
		s.enqueue(3) // pending on both routes
		s.run("route", "remove", "default", "--yes")
		relay("--route", "orders")
		s.receive(3)
		s.fails(0, []string{"status", "--check", "--once"}, "No problems.")

		s.world().run(t, once...).wantExit(1, "continue: orders", "start: beginning")
	})
}
