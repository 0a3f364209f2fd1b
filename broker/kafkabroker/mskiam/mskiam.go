// Package mskiam authenticates to Amazon MSK with IAM, using the credentials that the AWS SDK
// finds. Import it to use sasl=aws-msk-iam in the URLs of kafkabroker:
//
//	import _ "github.com/postrider/postrider/broker/kafkabroker/mskiam"
//
// It exports nothing, and only applications on MSK need it. It is a separate package so that other
// users of Kafka do not link the AWS SDK.
package mskiam

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/postrider/postrider/internal/connect/login/awskeys"
	"github.com/postrider/postrider/internal/transport/msk"
)

func init() {
	msk.Mechanism = aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		keys, err := awskeys.Cache.Get(ctx)
		return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken}, err
	})
}
