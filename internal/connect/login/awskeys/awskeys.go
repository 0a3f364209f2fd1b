// Package awskeys holds the AWS credentials with which a process signs logins to RDS and MSK.
package awskeys

import (
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/text/clean"
)

// Keys are credentials, and the region of the SDK's settings, which may be empty.
type Keys struct {
	aws.Credentials
	Region string
}

// Cache serves all connections of the process, so a fleet asks STS no more often than one database.
var Cache = login.NewCache(fetch)

// fetch loads the SDK's settings anew. The SDK's own cache would renew nothing before it expires.
func fetch(ctx context.Context) (k Keys, expires time.Time, err error) {
	c, err := config.LoadDefaultConfig(ctx, config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = 0 }))
	if err != nil {
		return k, expires, fmt.Errorf("AWS configuration: %w", err)
	}
	if k.Credentials, err = c.Credentials.Retrieve(ctx); err != nil {
		return k, expires, fmt.Errorf("AWS credentials: %w", err)
	}
	for _, text := range []*string{&k.AccessKeyID, &k.SecretAccessKey, &k.SessionToken} {
		*text = clean.Trim(*text) // files with secrets often end with a line break
	}
	if k.Region = clean.Trim(c.Region); k.CanExpire {
		expires = k.Expires
	}
	return k, expires, nil
}
