//go:build awsonly

package fanout

import (
	"errors"

	"github.com/postrider/postrider/outbox"
)

// `make demo` sets the tag awsonly unless its arguments name a broker. Its first build is then shorter.
var errLeftOut = errors.New("this program has only SNS and SQS: build it without the tag awsonly")

// Quiet has nothing to do in this build.
func Quiet() {}

// Open fails in this build.
func Open(string, string) (Broker, error) { return nil, errLeftOut }

// OpenPublisher fails in this build.
func OpenPublisher(string) (outbox.Publisher, func() error, error) { return nil, nil, errLeftOut }
