package pubsubbroker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/postrider/postrider/internal/transport/brokerurl"
)

const scheme = "pubsub"

// Parameters of a URL.
const (
	paramRegion       = "region"
	paramOrderingKeys = "ordering_keys"
	paramSubscription = "subscription"
	paramDeadLetters  = "dead_letters"
)

// OpenPublisher creates a Publisher and its client from a URL. The package comment describes the
// URL. The returned function closes the client. OpenPublisher fails if it finds no credentials. If
// Pub/Sub is unavailable, Publish returns the error.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	u, err := brokerurl.ParseName(scheme, text, paramRegion, paramOrderingKeys)
	if err != nil {
		return nil, nil, fmt.Errorf("pubsubbroker: publisher: %w", err)
	}
	project, topic := splitPath(u.Path)
	ordered := true
	_, wrongTopic := topicTemplate(topic)
	if topic == "" {
		wrongTopic = errors.New("a topic is required: write pubsub://PROJECT/TOPIC")
	}
	client, err := openClient(u, project, wrongTopic, brokerurl.Read(u, paramOrderingKeys, "true or false", strconv.ParseBool, &ordered))
	if err != nil {
		return nil, nil, fmt.Errorf("pubsubbroker: publisher: %w", err)
	}
	p, err := NewPublisher(PublisherConfig{Client: client, Topic: topic, Unordered: !ordered})
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	p.to = brokerurl.Shown(text)
	return p, client.Close, nil
}

// OpenConsumer creates a Consumer and its client from a URL and cfg. The subscription and the
// dead-letter topic may be in the URL or in cfg. All other settings come from cfg. The returned
// function closes the client.
func OpenConsumer(text string, cfg ConsumerConfig) (*Consumer, func() error, error) {
	u, err := brokerurl.ParseName(scheme, text, paramRegion, paramSubscription, paramDeadLetters)
	if err != nil {
		return nil, nil, fmt.Errorf("pubsubbroker: consumer: %w", err)
	}
	project, _ := splitPath(u.Path) // a publisher's URL serves, too
	errs := []error{u.Fill(paramSubscription, &cfg.Subscription), u.Fill(paramDeadLetters, &cfg.DeadLetters)}
	if cfg.Subscription == "" {
		errs = append(errs, errors.New("a subscription is required: write pubsub://PROJECT?subscription=NAME"))
	}
	if cfg.Client != nil {
		errs = append(errs, errors.New("client: give either a URL or a client in the configuration, not both"))
	}
	if cfg.Client, err = openClient(u, project, errs...); err != nil {
		return nil, nil, fmt.Errorf("pubsubbroker: consumer: %w", err)
	}
	c, err := NewConsumer(cfg)
	if err != nil {
		return nil, nil, errors.Join(err, cfg.Client.Close())
	}
	return c, cfg.Client.Close, nil
}

// splitPath reads PROJECT/TOPIC, and a full name as Google's tools print it.
func splitPath(path string) (project, topic string) {
	if parts := withProject.FindStringSubmatch(path); parts != nil && parts[2] == "topic" {
		return parts[1], parts[3]
	}
	project, topic, _ = strings.Cut(path, "/")
	return project, topic
}

var regionName = regexp.MustCompile(`^[a-z]+(-[a-z]+)+[0-9]+$`)

// openClient creates the client, unless the URL is wrong. errs are the mistakes that the caller has
// found in it.
func openClient(u *brokerurl.URL, project string, errs ...error) (*pubsub.Client, error) {
	if !projectName.MatchString(project) {
		errs = append(errs, fmt.Errorf("%q is not the id of a project: write pubsub://PROJECT/TOPIC", project))
	}
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = 100*time.Millisecond, 5*time.Second // by default up to two minutes
	options := []option.ClientOption{
		option.WithTelemetryDisabled(), // package tracing makes the spans
		option.WithGRPCDialOption(grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: requestTimeout})),
	}
	switch region := strings.ToLower(u.Value(paramRegion)); {
	case region == "":
	case !regionName.MatchString(region):
		errs = append(errs, u.Wrong(paramRegion, "is not a region such as europe-west1"))
	case os.Getenv("PUBSUB_EMULATOR_HOST") == "":
		// https://cloud.google.com/pubsub/docs/reference/service_apis_overview#service_endpoints
		options = append(options, option.WithEndpoint(region+"-pubsub.googleapis.com:443"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	client, err := pubsub.NewClient(context.Background(), project, options...) // the client keeps the context for its tokens
	if err != nil {
		return nil, fmt.Errorf("read the credentials (GOOGLE_APPLICATION_CREDENTIALS, or the machine's service account): %w", err)
	}
	return client, nil
}
