package docs

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestStatusPrintsWhatThePageShows(t *testing.T) {
	s := newShop(t)
	s.enqueue(paidOrder)
	s.settle("refunds", "400 Bad Request: amount is missing", outbox.StateFailed)
	s.must(shows(example(t, "text", "route refunds: 1 message failed"), s.run("postrider status")))
}

func TestChecksOfARunningRelay(t *testing.T) {
	install(t, "curl")
	s := newShop(t)
	relay := s.start("postrider relay --to stdout:")
	address := relay.Said(" http=")
	awaitPage(t, "http://"+address+"/readyz")
	s.env = append(s.env, "POSTRIDER_HTTP="+address)
	s.run(example(t, "sh", "postrider health"))
	s.run(strings.NewReplacer("127.0.0.1:8080", address, "curl ", "curl -q --fail ").Replace(example(t, "sh", "/readyz")))
	relay.Stop()
}
