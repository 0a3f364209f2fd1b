package docs

import (
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]+Z`)

// The commands find the two messages that the consumer lacks. They do not wait a minute for it.
func TestVerifyCommands(t *testing.T) {
	s := newShop(t)
	s.enqueue(paidOrder, paidOrder)
	s.settle("orders", "", outbox.StateSent, outbox.StateSent)
	s.run("postrider migrate up --db sqlite:billing.db")
	impatient := strings.NewReplacer("postrider verify", "postrider verify --grace 1ms")

	shown := timestamp.ReplaceAllString(example(t, "text", "FIRST ENQUEUED"), "…")
	s.must(shows(shown, s.run(impatient.Replace(example(t, "sh", "--inbox postgres://")))))
	if code, out := s.try(impatient.Replace(example(t, "sh", "--inbox sqlite:"))); code != 1 || !strings.Contains(out, `"missing": 2`) {
		t.Errorf("the check ends with %d:\n%s", code, out)
	}
}
