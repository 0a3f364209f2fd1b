package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

var form = brokerurl.Form{Scheme: "redis", Port: "6379", TLSScheme: "rediss", TLSPort: "6379"}

// Parameters of a URL.
const (
	paramStream = "stream"

	paramMaxLen       = "maxlen"
	paramMaxAge       = "maxage"
	paramMustExist    = "must_exist"
	paramWaitReplicas = "wait_replicas"
	paramWaitTimeout  = "wait_timeout"

	paramGroup       = "group"
	paramDeadLetters = "dead_letters"
)

// OpenPublisher creates a Publisher and its client from a URL. The package comment describes the
// URL. The returned function closes the client. OpenPublisher does not connect: if the server is
// unavailable, Publish returns the error.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	u, options, err := parse(text, paramStream, paramMaxLen, paramMaxAge, paramMustExist, paramWaitReplicas, paramWaitTimeout)
	if u == nil {
		return nil, nil, fmt.Errorf("redisbroker: publisher: %w", err)
	}
	cfg := PublisherConfig{Stream: u.Value(paramStream)}
	var maxLen int
	err = errors.Join(
		err,
		brokerurl.Read(u, paramMaxLen, "a number of entries above 0", brokerurl.Count, &maxLen),
		brokerurl.Read(u, paramMaxAge, "a time such as 72h", brokerurl.Duration, &cfg.MaxAge),
		brokerurl.Read(u, paramMustExist, "true or false", strconv.ParseBool, &cfg.MustExist),
		brokerurl.Read(u, paramWaitReplicas, "a number of replicas above 0", brokerurl.Count, &cfg.WaitReplicas),
		brokerurl.Read(u, paramWaitTimeout, "a time such as 500ms", brokerurl.Duration, &cfg.WaitTimeout),
	)
	if err != nil {
		err = fmt.Errorf("redisbroker: publisher: %w", err)
	}
	cfg.MaxLen = int64(maxLen)
	client := redis.NewClient(options)
	cfg.Client = client
	p, wrong := NewPublisher(cfg)
	if err := errors.Join(err, wrong); err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	p.to = brokerurl.Shown(text)
	return p, client.Close, nil
}

// OpenConsumer creates a Consumer and its client from a URL and cfg. The URL has the same form as
// for OpenPublisher. The stream, group and dead-letter stream may be in the URL or in cfg. All
// other settings come from cfg. The returned function closes the client.
func OpenConsumer(text string, cfg ConsumerConfig) (*Consumer, func() error, error) {
	u, options, err := parse(text, paramStream, paramGroup, paramDeadLetters)
	if err != nil {
		return nil, nil, fmt.Errorf("redisbroker: consumer: %w", err)
	}
	errs := []error{u.Fill(paramStream, &cfg.Stream), u.Fill(paramGroup, &cfg.Group), u.Fill(paramDeadLetters, &cfg.DeadLetters)}
	if cfg.Client != nil {
		errs = append(errs, errors.New("client: give either a URL or a client in the configuration, not both"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, nil, fmt.Errorf("redisbroker: consumer: %w", err)
	}
	client := redis.NewClient(options)
	cfg.Client = client
	c, err := NewConsumer(cfg)
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return c, client.Close, nil
}

// OpenClient creates a client from a URL. The URL has the same form as for OpenPublisher. Use the
// client for work other than publishing and consuming, such as looking at streams. OpenClient uses
// the URL's connection parameters. It does not connect. The caller closes the client.
func OpenClient(text string) (*redis.Client, error) {
	_, options, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("redisbroker: client: %w", err)
	}
	return redis.NewClient(options), nil
}

// parse reads a URL and returns it with the options for the client. The URL is nil if it cannot
// be read at all.
func parse(text string, params ...string) (*brokerurl.URL, *redis.Options, error) {
	u, err := form.Parse(text, params...)
	if err != nil {
		return nil, nil, err
	}
	// Retries are off: go-redis would send whole pipelines again, though Redis may have
	// acknowledged a part. The relay knows better which messages to send again. The consumer
	// repeats its own requests.
	options := &redis.Options{
		Addr: u.Addrs[0], Username: u.User,
		MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}, // only Redis's cloud sends these notifications
	}
	var errs []error
	if len(u.Addrs) > 1 {
		errs = append(errs, errors.New("the URL has several hosts: for a cluster or sentinels, create the client in Go"))
	}
	if u.Path != "" {
		if options.DB, err = strconv.Atoi(u.Path); err != nil || options.DB < 0 {
			errs = append(errs, fmt.Errorf("the URL's path %q is not the number of a database; give the stream as a parameter: ?%s=name", u.Path, paramStream))
		}
	}
	password, err := u.Password()
	errs = append(errs, err)
	if u.User != "" && u.User != "default" && u.HasEmptyPassword() { // go-redis would not log in at all
		errs = append(errs, errors.New("the URL has a user and an empty password, so it would connect as the default user: write the password, or any text for a user with nopass"))
	}
	if password != nil {
		options.CredentialsProviderContext = func(context.Context) (string, string, error) {
			text, err := password()
			if err != nil {
				return "", "", &netconn.NoPassword{Err: err}
			}
			return u.User, text, nil
		}
	}
	options.TLSConfig, err = u.TLSConfig()
	options.Dialer = netconn.DetourWithTLS(options.TLSConfig)
	return u, options, errors.Join(append(errs, err)...)
}
