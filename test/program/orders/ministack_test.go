package orders

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/awsrig"
)

// The order system on another emulator. Its programs know only AWS_ENDPOINT_URL.
func TestOnMinistack(t *testing.T) {
	testsize.Matrix(t)
	awsrig.UseMinistack(t)
	t.Run("TestProvision", TestProvision)
	t.Run("TestOrdersReachFulfilment", TestOrdersReachFulfilment)
	t.Run("TestProcesses", TestProcesses)
	t.Run("TestDuplicateIsASuccess", TestDuplicateIsASuccess)
	t.Run("TestWhatEveryMessageMeetsIsUnavailable", TestWhatEveryMessageMeetsIsUnavailable)
}
