package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/redrive"
	"github.com/postrider/postrider/outbox"
)

// pageSize is how many dead letters are read in one request.
const pageSize = 100

// DeadLettersConfig names a dead-letter stream.
type DeadLettersConfig struct {
	// Client is the caller's client. Required.
	Client redis.UniversalClient
	// Stream is the stream's name, such as orders:dead. Required.
	Stream string
}

// DeadLetters is a dead-letter stream. It implements inbox.DeadLetters. List changes nothing.
// Redrive adds dead letters to their original stream again. All groups of that stream receive them,
// including groups that have already handled them.
type DeadLetters struct{ cfg DeadLettersConfig }

var _ inbox.DeadLetters = (*DeadLetters)(nil)

// NewDeadLetters creates a DeadLetters. Its error lists all problems in the configuration.
// NewDeadLetters sends nothing.
func NewDeadLetters(cfg DeadLettersConfig) (*DeadLetters, error) {
	var errs []error
	if cfg.Client == nil {
		errs = append(errs, errors.New("a client is required"))
	}
	if cfg.Stream == "" {
		errs = append(errs, errors.New("a stream is required (in a URL: ?stream=NAME)"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("redisbroker: dead letters: %w", err)
	}
	return &DeadLetters{cfg}, nil
}

// OpenDeadLetters creates a DeadLetters and its client from a URL. The URL has the same form as for
// OpenConsumer. The returned function closes the client.
func OpenDeadLetters(text string) (*DeadLetters, func() error, error) {
	u, options, err := parse(text, paramStream)
	if err != nil {
		return nil, nil, fmt.Errorf("redisbroker: dead letters: %w", err)
	}
	client := redis.NewClient(options)
	d, err := NewDeadLetters(DeadLettersConfig{Client: client, Stream: u.Value(paramStream)})
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return d, client.Close, nil
}

// readPage returns at most most entries between the ids from and to. A "(" before from excludes
// that entry.
func (d *DeadLetters) readPage(ctx context.Context, from, to string, most int) ([]redis.XMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := d.cfg.Client.XRangeN(ctx, d.cfg.Stream, from, to, int64(most)).Result()
	if err != nil {
		return nil, classify(fmt.Errorf("redisbroker: read stream %q: %w", d.cfg.Stream, err), false)
	}
	return found, nil
}

// letter converts an entry to the form that operators see.
func (d *DeadLetters) letter(e *redis.XMessage) inbox.DeadLetter {
	text := func(field string) string { s, _ := e.Values[field].(string); return s }
	l := inbox.DeadLetter{BrokerID: e.ID, Source: text(fieldSource), Reason: text(fieldError)}
	l.Message, l.Undecodable = decode(l.Source, text(fieldSourceID), e.Values)
	l.Receives, _ = strconv.Atoi(text(fieldDeliveries))
	if ms, _, ok := strings.Cut(e.ID, "-"); ok {
		if n, err := strconv.ParseInt(ms, 10, 64); err == nil {
			l.At = time.UnixMilli(n)
		}
	}
	return l
}

// List implements inbox.DeadLetters.
func (d *DeadLetters) List(ctx context.Context, most int) (letters []inbox.DeadLetter, more bool, err error) {
	found, err := d.readPage(ctx, "-", "+", most+1)
	for i := range found[:min(most, len(found))] {
		letters = append(letters, d.letter(&found[i]))
	}
	return letters, len(found) > most, err
}

// Redrive implements inbox.DeadLetters. To is a stream's name. Redrive adds each dead letter to its
// stream and then deletes it from the dead-letter stream. Messages that become dead letters
// meanwhile are left for the next call.
func (d *DeadLetters) Redrive(ctx context.Context, r inbox.Redrive) (inbox.Redriven, error) {
	m, err := redrive.New(r)
	if err != nil {
		return inbox.Redriven{}, fmt.Errorf("redisbroker: %w", err)
	}
	last, err := d.lastID(ctx)
	if err != nil || last == "" {
		return m.Done, err
	}
	for from := "-"; m.Wants(1) > 0; {
		found, err := d.readPage(ctx, from, last, m.Wants(pageSize))
		if err != nil || len(found) == 0 {
			return m.Done, err
		}
		for i := range found {
			e := &found[i]
			letter := d.letter(e)
			if _, err := m.Take(ctx, &letter, func(ctx context.Context, to string) error { return d.move(ctx, e, to) }); err != nil {
				return m.Done, err
			}
			from = "(" + e.ID
		}
	}
	return m.Done, nil
}

// lastID returns the id of the newest entry, or an empty string if there is none.
func (d *DeadLetters) lastID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := d.cfg.Client.XRevRangeN(ctx, d.cfg.Stream, "+", "-", 1).Result()
	switch {
	case err != nil:
		return "", classify(fmt.Errorf("redisbroker: read stream %q: %w", d.cfg.Stream, err), false)
	case len(found) == 0:
		return "", nil
	}
	return found[0].ID, nil
}

// move adds an entry to another stream and then deletes it here. The other stream must exist,
// since its name may be mistyped.
func (d *DeadLetters) move(ctx context.Context, e *redis.XMessage, to string) error {
	if to == d.cfg.Stream {
		return outbox.Unavailable(fmt.Errorf("redisbroker: stream %q is the stream of the dead letters: choose another one", to))
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := d.cfg.Client.XAdd(ctx, &redis.XAddArgs{Stream: to, NoMkStream: true, Values: originalFields(e.Values)}).Err(); err != nil {
		return classify(fmt.Errorf("redisbroker: add to stream %q: %w", to, err), false)
	}
	if err := d.cfg.Client.XDel(ctx, d.cfg.Stream, e.ID).Err(); err != nil {
		return outbox.Unavailable(fmt.Errorf("redisbroker: entry %s was moved to stream %q, but cannot be deleted from %q: %w", e.ID, to, d.cfg.Stream, err))
	}
	return nil
}
