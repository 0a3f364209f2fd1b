package kafkabroker

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/destination"
)

// form is the form of the URLs. TLS is a parameter, since Kafka has no separate default port
// for it.
var form = brokerurl.Form{Scheme: "kafka", Port: "9092"}

// Parameters of a URL.
const (
	paramClientID = "client_id"
	paramSASL     = "sasl"
	paramTLS      = "tls"

	paramOAuthURL        = "oauth_url"
	paramOAuthScope      = "oauth_scope"
	paramOAuthAudience   = "oauth_audience"
	paramOAuthExtensions = "oauth_extensions"

	paramCompression   = "compression"
	paramMaxBatchBytes = "max_batch_bytes"
	paramTombstones    = "tombstones"
	paramBinaryKeys    = "binary_keys"

	paramTransactionalID = "transactional_id"

	paramGroup       = "group"
	paramDeadLetters = "dead_letters"
	paramIDHeader    = "id_header"
)

// OpenPublisher creates a Publisher and its client from a URL. The returned function closes the
// client. OpenPublisher does not connect: if the cluster is unavailable, Publish returns errors of
// the class outbox.ClassUnavailable. The URL has the form
//
//	kafka://[user[:password]@]host[:port][,host[:port]…]/topic[?parameter=value&…]
//
// The topic may contain {topic}, {key} and {type}. The default port is 9092. These are the
// parameters and their defaults:
//
//	compression      none, gzip, snappy, lz4 or zstd; default: none
//	max_batch_bytes  largest batch before compression, in bytes; default: DefaultBatchBytes
//	tombstones       true or false: PublisherConfig.Tombstones; default: false
//	binary_keys      true or false: PublisherConfig.BinaryKeys; default: false
//	transactional_id PublisherConfig.TransactionalID, for fencing; default: none
//	client_id        the client's name for the brokers; default: postrider
//	sasl             the login: plain, scram-sha-256, scram-sha-512, oauthbearer, or
//	                 aws-msk-iam, which needs an import of the package mskiam
//	oauth_url        the token endpoint; user and password are the client's id and secret
//	oauth_scope      scopes, separated by blanks; default: none
//	oauth_audience   the audience of the token request; default: none
//	oauth_extensions SASL extensions: name=value,name=value; default: none
//	password_file    the file with the password, read at each login
//	tls              true or false; default: true with oauthbearer, aws-msk-iam or one of
//	                 the following; otherwise false, but sasl=plain requires a value
//	ca_file          certificates that sign the brokers'; default: the system's
//	cert_file        the client's own certificate, with key_file
//	key_file         the key of cert_file
//	server_name      the name in the brokers' certificates; default: the host
//
// Errors never contain the password.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	u, opts, err := parseURL(text, paramCompression, paramMaxBatchBytes, paramTombstones, paramBinaryKeys, paramTransactionalID)
	if u == nil {
		return nil, nil, fmt.Errorf("kafkabroker: publisher: %w", err)
	}
	codec, size, tombstones, binaryKeys := kgo.NoCompression(), int32(DefaultBatchBytes), false, false
	_, topicErr := destination.New(u.Path, topicRules)
	err = errors.Join(
		err, topicErr,
		brokerurl.Read(u, paramCompression, "none, gzip, snappy, lz4 or zstd", compression, &codec),
		brokerurl.Read(u, paramMaxBatchBytes, fmt.Sprintf("a number from %d to %d", minBatchBytes, maxBatchBytes), batchBytes, &size),
		brokerurl.Read(u, paramTombstones, "true or false", strconv.ParseBool, &tombstones),
		brokerurl.Read(u, paramBinaryKeys, "true or false", strconv.ParseBool, &binaryKeys),
	)
	if err != nil {
		return nil, nil, fmt.Errorf("kafkabroker: publisher: %w", err)
	}
	opts = append(opts, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(size))
	client, err := kgo.NewClient(append(PublisherOptions(), opts...)...)
	if err != nil {
		return nil, nil, fmt.Errorf("kafkabroker: publisher: %w", err)
	}
	p, err := NewPublisher(PublisherConfig{Client: client, Topic: u.Path, TransactionalID: u.Value(paramTransactionalID), LeaseClient: opts, Tombstones: tombstones, BinaryKeys: binaryKeys})
	if err != nil {
		client.Close()
		return nil, nil, err
	}
	p.to = brokerurl.Shown(text)
	return p, func() error { client.Close(); return nil }, nil
}

// OpenConsumer creates a Consumer from a URL and cfg. The URL has the same form as for
// OpenPublisher. Its path may name several topics, separated by commas. OpenConsumer does not
// connect. The returned function does nothing, since Consume closes its client. Besides
// OpenPublisher's connection parameters, the URL accepts
//
//	group         the consumer group
//	dead_letters  the topic for failed messages
//	id_header     the header with the id, in records of other programs
//
// The topics, TLS and these three may be in the URL or in cfg. All other settings come from cfg.
func OpenConsumer(text string, cfg ConsumerConfig) (*Consumer, func() error, error) {
	u, opts, err := parseURL(text, paramGroup, paramDeadLetters, paramIDHeader)
	if err != nil {
		return nil, nil, fmt.Errorf("kafkabroker: consumer: %w", err)
	}
	errs := []error{u.Fill(paramGroup, &cfg.Group), u.Fill(paramDeadLetters, &cfg.DeadLetters), u.Fill(paramIDHeader, &cfg.IDHeader)}
	switch {
	case len(cfg.Topics) > 0 && u.Path != "":
		errs = append(errs, errors.New("topics: name them in the URL or in the configuration, not in both"))
	case u.Path != "":
		cfg.Topics = strings.Split(u.Path, ",")
	}
	if u.TLS && setsTLS(cfg.Client) {
		errs = append(errs, errors.New("TLS: set it in the URL or in the configuration, not in both; for the configuration's, write tls=false in the URL"))
	}
	cfg.Client = append(cfg.Client[:len(cfg.Client):len(cfg.Client)], opts...)
	if err := errors.Join(errs...); err != nil {
		return nil, nil, fmt.Errorf("kafkabroker: consumer: %w", err)
	}
	c, err := NewConsumer(cfg)
	if err != nil {
		return nil, nil, err
	}
	return c, func() error { return nil }, nil // each Consume closes its own client
}

// setsTLS reports whether the options configure TLS. Only then does the client refuse a dialer.
func setsTLS(opts []kgo.Opt) bool {
	dialer := kgo.Dialer(new(net.Dialer).DialContext)
	return kgo.ValidateOpts(opts...) == nil && kgo.ValidateOpts(append(slices.Clip(opts), dialer)...) != nil
}

// OpenClient creates a client from a URL. The URL has the same form as for OpenPublisher. Use the
// client for work other than publishing and consuming, such as creating topics. OpenClient uses the
// URL's connection parameters and ignores the topic. The options in more override those of the URL.
// OpenClient does not connect. The caller closes the client.
func OpenClient(text string, more ...kgo.Opt) (*kgo.Client, error) {
	_, opts, err := parseURL(text)
	if err != nil {
		return nil, fmt.Errorf("kafkabroker: client: %w", err)
	}
	client, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, fmt.Errorf("kafkabroker: client: %w", err)
	}
	return client, nil
}

// parseURL reads a URL and returns it with the options for the client.
func parseURL(text string, params ...string) (*brokerurl.URL, []kgo.Opt, error) {
	u, err := form.Parse(text, append(params, paramClientID, paramSASL, paramTLS, paramOAuthURL, paramOAuthScope, paramOAuthAudience, paramOAuthExtensions)...)
	if err != nil {
		return nil, nil, err
	}
	secure, tlsErr := secureOptions(u)
	login, loginErr := loginOptions(u)
	if err := errors.Join(tlsErr, loginErr); err != nil {
		return u, nil, err
	}
	opts := []kgo.Opt{kgo.SeedBrokers(u.Addrs...), kgo.ClientID(cmp.Or(u.Value(paramClientID), "postrider"))}
	return u, slices.Concat(opts, secure, login), nil
}

func compression(name string) (kgo.CompressionCodec, error) {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	codec, ok := codecs[name]
	if !ok {
		return codec, errors.New("not known")
	}
	return codec, nil
}

// The client accepts batch sizes between these limits, in bytes.
const minBatchBytes, maxBatchBytes = 1 << 10, 64 << 20

func batchBytes(text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err == nil && (n < minBatchBytes || n > maxBatchBytes) {
		err = strconv.ErrRange
	}
	return int32(n), err
}
