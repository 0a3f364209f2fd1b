package sns_test

import (
	"testing"

	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/awsrig"
)

// The same on another emulator, which is stricter. It loses binary attributes of a PublishBatch,
// and does not know a topic's MaximumMessageSize. AWS documents both, so publishing in base64 is
// left out: https://docs.aws.amazon.com/sns/latest/dg/sns-message-attributes.html
func TestOnMinistack(t *testing.T) {
	awsrig.UseMinistack(t)
	t.Run("publisher", func(t *testing.T) { conformance.Publisher(t, harness("", snsbroker.Raw, true)) })
	t.Run("TestFanOut", TestFanOut)
	t.Run("TestAttributesArrive", TestAttributesArrive)
	t.Run("TestUnknownDestinationLosesOnlyItself", TestUnknownDestinationLosesOnlyItself)
	t.Run("TestProvisionedFanOut", TestProvisionedFanOut)
	t.Run("TestDeadLettersOfOneService", TestDeadLettersOfOneService)
	t.Run("Node.js and Python", inOtherLanguages)
}
