package consume

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
)

const (
	// ackBatch is the largest number of messages that a Session acknowledges together.
	ackBatch = 100
	// ackPatience is how long handled messages that are not acknowledged take room from others.
	// After a crash, a broker may have forgotten what it had delivered. Then it accepts no
	// acknowledgement before it has delivered the message again.
	ackPatience = 5 * time.Second
)

// Session is one call of Consume. It is for brokers that give a message to a consumer for a
// limited time. A message takes this way:
//
//	Receive → Held → lane of its key → handle → Acknowledge
//	                      └ error: waits, and is handled again; or dead letters → Acknowledge
//
// The session renews its claim to every held message until the message is acknowledged or given
// back. It receives no more messages than there is room for.
type Session[K comparable, E Entry[K]] struct {
	SessionConfig
	Log   Log
	Lanes *Lanes
	Work  context.Context // of everything that goes on after a stop
	acks  chan E
	freed chan struct{} // signals that Held has become smaller

	// The lock guards ClaimTimeout, Held and the Claims.
	sync.Mutex
	Held map[K]E // messages that are neither acknowledged nor given back
}

// SessionConfig says what a Session consumes, and how.
type SessionConfig struct {
	Stream, Group string
	Subscription  string // instead of Stream and Group, for a broker that has one name for both
	Logger        *slog.Logger
	Handle        inbox.Handler
	Handlers      int // see Config
	MaxDeliveries int // see Config
	Retry         Retry
	Prefetch      int           // the largest number of held messages
	ClaimTimeout  time.Duration // how long the broker waits before it gives a message to another consumer
	StopTimeout   time.Duration // see Acks
}

// name says what is consumed, for error texts.
func (c *SessionConfig) name() string {
	if c.Subscription != "" {
		return fmt.Sprintf("subscription %q", c.Subscription)
	}
	return fmt.Sprintf("stream %q, group %q", c.Stream, c.Group)
}

// Entry is a message that a Session holds. Its type embeds Claim.
type Entry[K comparable] interface {
	comparable
	Delivery
	Key() K // identifies the message in its stream
	State() *Claim
}

// Claim is the state of an Entry.
type Claim struct {
	ClaimedAt time.Time // when the message was delivered or last claimed
	Lost      bool      // the message is no longer ours
	Handled   bool      // the message is ready to be acknowledged
}

// State returns the claim itself, so that a type that embeds it is an Entry.
func (c *Claim) State() *Claim { return c }

// Claimer is the broker of a Session.
type Claimer[E any] interface {
	// Receive receives at most room messages and starts them. ctx ends with the stop.
	Receive(ctx context.Context, room int) error
	// Renew renews the claims that are Due.
	Renew(silent time.Duration) error
	// Acknowledge acknowledges handled messages; see Acks.Tell.
	Acknowledge(batch []E) (left []E, err error)
	// GiveBack lets other consumers have messages at once.
	GiveBack(unhandled []E) error
}

// NewSession returns a Session that handles messages until ctx ends.
func NewSession[K comparable, E Entry[K]](ctx context.Context, cfg SessionConfig) *Session[K, E] {
	log := NewLog(ctx, cfg.Logger, "stream", cfg.Stream, "group", cfg.Group)
	if cfg.Subscription != "" {
		log = NewLog(ctx, cfg.Logger, "subscription", cfg.Subscription)
	}
	return &Session[K, E]{
		SessionConfig: cfg, Log: log, Work: context.WithoutCancel(ctx),
		Lanes: NewLanes(ctx, Config{cfg.Handle, cfg.Handlers, cfg.MaxDeliveries, cfg.Retry, log}),
		acks:  make(chan E, cfg.Prefetch), freed: make(chan struct{}, 1), Held: map[K]E{},
	}
}

// Run consumes messages until ctx ends. It returns an error if handled messages will come again.
func (s *Session[K, E]) Run(ctx context.Context, broker Claimer[E]) error {
	beating, stopBeating := context.WithCancel(s.Work)
	var heart, acker sync.WaitGroup
	heart.Go(func() {
		Heartbeat(beating, s.claimTimeout, func(silent time.Duration) {
			if err := broker.Renew(silent); err != nil {
				s.Log.Trouble("cannot renew the claim to messages that are being handled, so they may be redelivered", err)
			}
		})
	})
	acks := Acks[E]{Tell: broker.Acknowledge, Most: ackBatch, StopTimeout: s.StopTimeout, Log: s.Log}
	acker.Go(func() { acks.Run(ctx, s.acks) })

	s.receive(ctx, broker)
	s.Lanes.Wait()
	close(s.acks)
	acker.Wait()
	stopBeating()
	heart.Wait()
	return s.giveBack(broker)
}

func (s *Session[K, E]) receive(ctx context.Context, broker Claimer[E]) {
	trouble := s.Log.Receiving()
	for wait := new(backoff.Backoff); ; {
		room := s.awaitRoom(ctx)
		if room == 0 || !s.Lanes.Await() {
			return
		}
		err := broker.Receive(ctx, room)
		if err == nil {
			trouble.Worked()
			wait.Reset()
			continue
		}
		if ctx.Err() != nil {
			return
		}
		trouble.Failed(err)
		if !wait.Sleep(ctx) {
			return
		}
	}
}

// awaitRoom waits until there is room and returns how many more messages may be held. After the
// stop it returns 0.
func (s *Session[K, E]) awaitRoom(ctx context.Context) int {
	for unconfirmed := false; ctx.Err() == nil; {
		s.Lock()
		room := s.Prefetch - len(s.Held)
		if unconfirmed {
			for _, e := range s.Held {
				if e.State().Handled {
					room++
				}
			}
		}
		s.Unlock()
		if room > 0 {
			return room
		}
		select {
		case <-ctx.Done():
		case <-s.freed:
		case <-time.After(ackPatience):
			unconfirmed = true
		}
	}
	return 0
}

// giveBack gives back the messages that were not handled to the end.
func (s *Session[K, E]) giveBack(broker Claimer[E]) error {
	handled := 0
	var unhandled []E
	for _, e := range s.Held {
		switch c := e.State(); {
		case c.Handled:
			handled++
		case !c.Lost:
			unhandled = append(unhandled, e)
		}
	}
	if len(unhandled) > 0 {
		if err := broker.GiveBack(unhandled); err != nil {
			s.Log.Trouble("cannot release messages; they are redelivered later", err, "messages", len(unhandled))
		}
	}
	if handled > 0 {
		return fmt.Errorf("stopped with %d handled messages that %s did not acknowledge: they will be redelivered", handled, s.name())
	}
	return nil
}

// Finish has a message acknowledged that was handled, or that is in the dead letters.
func (s *Session[K, E]) Finish(e E) {
	s.Lock()
	e.State().Handled = true
	s.Unlock()
	s.acks <- e
}

// Remove drops messages that were acknowledged, or that are no longer ours.
func (s *Session[K, E]) Remove(gone ...E) {
	s.Lock()
	for _, e := range gone {
		if s.Held[e.Key()] == e {
			delete(s.Held, e.Key())
		}
	}
	s.Unlock()
	select {
	case s.freed <- struct{}{}:
	default:
	}
}

// Due returns the held messages that were last claimed at least silent ago.
func (s *Session[K, E]) Due(silent time.Duration) []E {
	s.Lock()
	defer s.Unlock()
	var due []E
	for _, e := range s.Held {
		if c := e.State(); !c.Lost && time.Since(c.ClaimedAt) >= silent {
			due = append(due, e)
		}
	}
	return due
}

func (s *Session[K, E]) claimTimeout() time.Duration {
	s.Lock()
	defer s.Unlock()
	return s.ClaimTimeout
}
