// Package pubsubserver runs the fake Pub/Sub of Google's client library (pstest). It adds the rules
// of Pub/Sub that the fake lacks, and faults.
package pubsubserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"cloud.google.com/go/pubsub/v2/pstest"
	"google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Project is the project of all topics and subscriptions.
const Project = "shop"

// Fault is called before each request, with a method such as "Publish". Its error is the answer.
type Fault func(ctx context.Context, method string, request any) error

// Server is a running fake.
type Server struct {
	// Addr is the value for PUBSUB_EMULATOR_HOST.
	Addr string

	fake  *pstest.Server
	grpc  *grpc.Server
	fault atomic.Pointer[Fault]
	mu    sync.Mutex // the fake changes a message while an answer with it may be on its way
}

// Start starts a server on a free port of loopback. Its clock has half the speed, because the fake
// drops messages after ten minutes, and some outages last that long. So deadlines are twice as long.
func Start() (*Server, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &Server{Addr: listener.Addr().String(), fake: pstest.NewServerWithAddress("127.0.0.1:0")}
	began := time.Now()
	s.fake.SetTimeNowFunc(func() time.Time { return began.Add(time.Since(began) / 2) })
	s.grpc = grpc.NewServer(grpc.UnaryInterceptor(s.serve), grpc.MaxRecvMsgSize(2*maxRequestBytes))
	pubsubpb.RegisterPublisherServer(s.grpc, &s.fake.GServer)
	pubsubpb.RegisterSubscriberServer(s.grpc, &s.fake.GServer)
	go func() { _ = s.grpc.Serve(listener) }() // until Close
	return s, nil
}

// Close ends the server.
func (s *Server) Close() error {
	s.grpc.Stop()
	return s.fake.Close()
}

// Client returns a client for the server at addr.
func Client(addr string) (*pubsub.Client, error) {
	return pubsub.NewClient(context.Background(), Project, option.WithEndpoint(addr), option.WithoutAuthentication(), option.WithTelemetryDisabled(),
		option.WithGRPCConnectionPool(1), option.WithGRPCDialOption(grpc.WithTransportCredentials(insecure.NewCredentials())))
}

// Topic creates a topic with these subscriptions. They keep the order of keys, and have the
// deadline in seconds.
func (s *Server) Topic(ctx context.Context, name string, deadline int32, subscriptions ...string) error {
	topic := "projects/" + Project + "/topics/" + name
	_, err := s.fake.GServer.CreateTopic(ctx, &pubsubpb.Topic{Name: topic})
	for _, subscription := range subscriptions {
		err = errors.Join(err, s.Subscribe(ctx, name, deadline, subscription))
	}
	return err
}

// Subscribe creates a subscription of an existing topic; see Topic.
func (s *Server) Subscribe(ctx context.Context, topic string, deadline int32, name string) error {
	_, err := s.fake.GServer.CreateSubscription(ctx, &pubsubpb.Subscription{
		Name: "projects/" + Project + "/subscriptions/" + name, Topic: "projects/" + Project + "/topics/" + topic,
		AckDeadlineSeconds: deadline, EnableMessageOrdering: true,
	})
	return err
}

// Messages returns all messages that were published to a topic, in order.
func (s *Server) Messages(topic string) (all []*pstest.Message) {
	for _, m := range s.fake.Messages() {
		if path.Base(m.Topic) == topic {
			all = append(all, m)
		}
	}
	return all
}

// Left counts the messages that are not acknowledged, of a topic with one subscription.
func (s *Server) Left(topic string) (n int) {
	for _, m := range s.Messages(topic) {
		if m.Acks == 0 {
			n++
		}
	}
	return n
}

// Fail sets the fault, until end is called.
func (s *Server) Fail(f Fault) (end func()) {
	s.fault.Store(&f)
	return func() { s.fault.Store(nil) }
}

func (s *Server) serve(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if fault := s.fault.Load(); fault != nil {
		if err := (*fault)(ctx, path.Base(info.FullMethod), request); err != nil {
			return nil, err
		}
	}
	switch r := request.(type) {
	case *pubsubpb.PublishRequest:
		if err := check(r); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
	case *pubsubpb.PullRequest:
		return s.pull(ctx, r, handle)
	}
	return s.call(ctx, request, handle)
}

func (s *Server) call(ctx context.Context, request any, handle grpc.UnaryHandler) (any, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer, err := handle(ctx, request)
	if err != nil {
		return nil, err
	}
	return proto.Clone(answer.(proto.Message)), nil
}

// pull answers as soon as there are messages, as Pub/Sub does. The fake waits for half a second.
func (s *Server) pull(ctx context.Context, request *pubsubpb.PullRequest, handle grpc.UnaryHandler) (any, error) {
	//lint:ignore SA1019 only the fake gets it
	request.ReturnImmediately = true
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for end := time.Now().Add(time.Second); ctx.Err() == nil; <-again.C {
		answer, err := s.call(ctx, request, handle)
		if err != nil || len(answer.(*pubsubpb.PullResponse).ReceivedMessages) > 0 || time.Now().After(end) {
			return answer, err
		}
	}
	return nil, ctx.Err()
}

const maxRequestBytes = 10_000_000

// check returns why Pub/Sub refuses a request:
// https://cloud.google.com/pubsub/quotas#resource_limits
// https://cloud.google.com/pubsub/docs/publisher#using-attributes
// https://cloud.google.com/pubsub/docs/reference/rest/v1/PubsubMessage
func check(r *pubsubpb.PublishRequest) error {
	if n := len(r.Messages); n == 0 || n > 1000 || proto.Size(r) > maxRequestBytes {
		return fmt.Errorf("a request with %d messages and %d bytes", n, proto.Size(r))
	}
	for _, m := range r.Messages {
		switch {
		case m.OrderingKey != r.Messages[0].OrderingKey:
			return errors.New("the messages have different ordering keys")
		case len(m.OrderingKey) > 1000:
			return errors.New("an ordering key is too long")
		case len(m.Attributes) > 100 || len(m.Attributes)+len(m.Data) == 0:
			return fmt.Errorf("a message has %d attributes", len(m.Attributes))
		}
		for name, value := range m.Attributes {
			if name == "" || len(name) > 256 || len(value) > 1024 || strings.HasPrefix(strings.ToLower(name), "goog") {
				return fmt.Errorf("the attribute %.50q is not allowed", name)
			}
		}
	}
	return nil
}
