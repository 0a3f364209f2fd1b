package delivery

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/deployment"
)

// discardSome leaves n messages of each topic. Those of sms with one of the ten keys are discarded.
func discardSome(d *deployment.Deployment) (discarded int) {
	d.Run(0, once+d.Config("notify: mail"))
	d.Enqueue(n, plain, "mail", "sms")
	d.Run(0, "discard --state unrouted --topic sms --key 3 --yes", "unsent, and will not be sent")
	return n / 10
}

// expectDiscardHolds adds the topic to the route notify, which is behind, and to a new route.
func expectDiscardHolds(d *deployment.Deployment, discarded int) {
	wide := once + d.Config("notify: mail, sms", "texts: sms")
	d.Run(0, wide)
	expect(d, "sent by the route that gained the topic", d.Arrived("notify"), 2*n-discarded)
	expect(d, "sent by the new route", d.Arrived("texts"), n-discarded)
	expect(d, "discarded on the new route", d.Count("--route texts --state discarded"), discarded)
	d.Run(0, "status --check")

	d.Run(0, "retry --route texts --state discarded --topic sms --yes")
	d.Run(0, wide)
	expect(d, "sent after a retry", d.Arrived("texts"), n)
}

func TestLaterRoutesDoNotSendDiscardedMessages(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) { expectDiscardHolds(d, discardSome(d)) })
}

func TestADiscardOfUnroutedMessagesOutlastsAReshard(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := deployment.New(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 2}))
	discarded := discardSome(d)
	d.Run(0, "reshard --shards 8 --yes")
	expectDiscardHolds(d, discarded)
}

func TestADiscardSparesNewMessagesThatGetTheSameNumbers(t *testing.T) {
	t.Parallel()
	d := deployment.New(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 1}))
	d.Enqueue(2*n, plain, "sms")
	d.Run(0, once+d.Config("notify: mail"))
	d.Run(0, "discard --state unrouted --topic sms --yes")
	d.Exec("TRUNCATE @log_0 RESTART IDENTITY")
	d.Enqueue(n, plain, "sms")
	d.Run(0, once+d.Config("texts: sms"))
	expect(d, "sent by the new route", d.Arrived("texts"), n)
	expect(d, "discarded", d.Count("--state discarded"), 0)
}
