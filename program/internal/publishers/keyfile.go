package publishers

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/postrider/postrider/internal/login"
)

// followKeyFile reads keys again if they come from the SDK's files. The SDK reads those only once,
// but agents write temporary keys there.
func followKeyFile(sdk aws.CredentialsProvider) aws.CredentialsProvider {
	file := login.NewCache(readKeyFile)
	return aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		first, err := sdk.Retrieve(ctx)
		if err == nil && strings.HasPrefix(first.Source, "SharedConfigCredentials") {
			if latest, err := file.Get(ctx); err == nil {
				return latest, nil
			}
		}
		return first, err
	})
}

// readKeyFile asks no other source, so a file that is half written does not change the identity.
func readKeyFile(ctx context.Context) (_ aws.Credentials, expires time.Time, _ error) {
	env, err := awsconfig.NewEnvConfig()
	if err != nil {
		return aws.Credentials{}, expires, err
	}
	name := cmp.Or(env.SharedConfigProfile, awsconfig.DefaultSharedConfigProfile)
	profile, err := awsconfig.LoadSharedConfigProfile(ctx, name, func(o *awsconfig.LoadSharedConfigOptions) {
		o.CredentialsFiles = []string{cmp.Or(env.SharedCredentialsFile, awsconfig.DefaultSharedCredentialsFilename())}
		o.ConfigFiles = []string{cmp.Or(env.SharedConfigFile, awsconfig.DefaultSharedConfigFilename())}
	})
	if err != nil || !profile.Credentials.HasKeys() { // the parser's error could quote a secret
		return aws.Credentials{}, expires, errors.New("cannot read the keys of the AWS profile " + name + " from its file")
	}
	return profile.Credentials, expires, nil
}
