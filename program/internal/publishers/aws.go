package publishers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
)

// awsClients are nil until connect has created them.
type awsClients struct {
	sqs    *sqs.Client
	sns    *sns.Client
	sts    *sts.Client
	events *eventbridge.Client

	settings aws.Config // for S3: each route has a client for the region of its bucket
}

// withLargePayloads lets a publisher's large payloads go to S3.
func (p *Set) withLargePayloads(ctx context.Context, publisher outbox.Publisher, large config.LargePayloads) (outbox.Publisher, error) {
	if err := p.connect(ctx, large.Region); err != nil {
		return nil, err
	}
	store, err := p.store(large)
	if err != nil {
		return nil, err
	}
	p.stores = append(p.stores, store)
	return store.Publisher(publisher), nil
}

// CheckUpload uploads an object to the place of the route's large payloads, and deletes it. Call
// Open first.
func (p *Set) CheckUpload(ctx context.Context, r *config.Route) (outbox.Checked, error) {
	store, err := p.store(r.LargePayloads)
	if err != nil {
		return outbox.Checked{}, err
	}
	return store.CheckUpload(ctx)
}

func (p *Set) store(large config.LargePayloads) (*largepayload.Store, error) {
	client := s3.NewFromConfig(p.settings, func(o *s3.Options) {
		o.Region = cmp.Or(large.Region, o.Region)
		o.UsePathStyle = o.BaseEndpoint != nil // other servers than AWS seldom have a host name for each bucket
	})
	return largepayload.New(largepayload.Config{
		Client: client, URL: large.To, Above: int(large.Above), Keep: large.Keep, Encryption: large.Encryption, KMSKey: large.KMSKey, Logger: p.logger,
	})
}

// connect creates the clients for AWS, unless they exist. It sends nothing. region is the caller's
// own region. If it is empty, the SDK's settings must have one.
func (p *Set) connect(ctx context.Context, region string) error {
	if p.sqs == nil {
		if err := p.createClients(ctx); err != nil {
			return err
		}
	}
	if region == "" && p.settings.Region == "" {
		return errors.New("AWS configuration: the region is missing: set AWS_REGION, or region in ~/.aws/config")
	}
	return nil
}

// AWSSettings returns the settings with which publishers reach AWS. If region is not empty, it
// replaces the region of the environment.
func AWSSettings(ctx context.Context, region string) (aws.Config, error) {
	var p Set
	err := p.connect(ctx, region)
	p.settings.Region = cmp.Or(region, p.settings.Region)
	return p.settings, err
}

// createClients takes the settings from the SDK's environment and files.
func (p *Set) createClients(ctx context.Context) error {
	c, err := awsconfig.LoadDefaultConfig(ctx)
	if err != nil {
		return fmt.Errorf("AWS configuration: %w", err)
	}
	c.Region = clean.Trim(c.Region)
	if c.Credentials != nil {
		c.Credentials = cleanKeys{followKeyFile(c.Credentials)}
	}
	if netconn.Detour != nil {
		client, ok := c.HTTPClient.(*awshttp.BuildableClient) // it is set if there is a CA bundle
		if !ok {
			client = awshttp.NewBuildableClient()
		}
		// The SDK replaces the dialer of a client that is not frozen.
		c.HTTPClient = client.WithTransportOptions(func(t *http.Transport) { t.DialContext = netconn.Detour }).Freeze()
	}
	p.sqs, p.sns, p.sts = sqs.NewFromConfig(c), sns.NewFromConfig(c), sts.NewFromConfig(c)
	p.events, p.settings = eventbridge.NewFromConfig(c), c
	return nil
}

// cleanKeys removes invisible characters around keys. Files with secrets often end with a
// line break.
type cleanKeys struct{ aws.CredentialsProvider }

func (k cleanKeys) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := k.CredentialsProvider.Retrieve(ctx)
	c.AccessKeyID, c.SecretAccessKey, c.SessionToken = clean.Trim(c.AccessKeyID), clean.Trim(c.SecretAccessKey), clean.Trim(c.SessionToken)
	return c, err
}

// AWSEndpoints returns the addresses that receive the requests instead of AWS. It is empty
// if there are none.
func AWSEndpoints(c *config.Config) string {
	var all []string
	add := func(service string) {
		url := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_"+strings.ToUpper(service)), os.Getenv("AWS_ENDPOINT_URL"))
		if url != "" && !slices.Contains(all, url) {
			all = append(all, url)
		}
	}
	for i := range c.Routes {
		if facts, _ := scheme.Find(c.Routes[i].To.Scheme); facts.AWS != "" {
			add(facts.AWS)
		}
		if c.Routes[i].LargePayloads.To != "" {
			add("s3")
		}
	}
	return strings.Join(all, ",")
}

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

// EraseObjects deletes the large payloads of these messages from the places in S3.
func EraseObjects(ctx context.Context, places []config.LargePayloads, ids []uuid.UUID) (deleted int, err error) {
	var p Set
	for _, large := range places {
		if err := p.connect(ctx, large.Region); err != nil {
			return deleted, err
		}
		store, err := p.store(large)
		if err != nil {
			return deleted, err
		}
		n, err := store.Erase(ctx, ids)
		if deleted += n; err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}
