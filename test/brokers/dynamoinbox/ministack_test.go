package dynamoinbox

import (
	"testing"

	"github.com/postrider/postrider/test/internal/awsrig"
)

// The same on another emulator, which checks expressions and transactions as DynamoDB does.
func TestOnMinistack(t *testing.T) {
	awsrig.UseMinistack(t)
	t.Run("TestConformance", TestConformance)
	t.Run("TestOneOfTwoRecordedMeanwhile", TestOneOfTwoRecordedMeanwhile)
	t.Run("TestLostAnswer", TestLostAnswer)
	t.Run("TestSameMessageTwiceInOneTransaction", TestSameMessageTwiceInOneTransaction)
	t.Run("TestFailedConditionOfTheEffectIsTheCallers", TestFailedConditionOfTheEffectIsTheCallers)
	t.Run("TestTooManyItems", TestTooManyItems)
	t.Run("TestKeepWritesTheTimeToLive", TestKeepWritesTheTimeToLive)
}
