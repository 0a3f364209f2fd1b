// Package inboxes opens a consumer's inbox by its URL, and looks messages up in it. It never writes.
package inboxes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/program/internal/advice"
)

// Forms lists the URLs of inboxes, for people.
const Forms = "postgres://user@host:5432/name, mysql://user@host:3306/name, sqlite:PATH, redis://host:6379/0 or dynamodb://TABLE"

// lookTimeout limits one call of Handled.
const lookTimeout = time.Minute

// Address says where an inbox is.
type Address struct {
	// URL has one of the Forms. It may contain a password.
	URL string
	// Schema is the schema on PostgreSQL. The default is that of package pgstore.
	Schema string
}

// Inbox is an open inbox. It is safe for concurrent use.
type Inbox struct {
	name   string
	lookUp func(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error)
	close  func() error
}

// Open opens an inbox. It connects to an SQL database at once, and to the others at the first
// look-up. The error has the exit code advice.ExitUsage for a wrong address, and advice.ExitConnect
// if the inbox does not answer. It contains no password.
func Open(ctx context.Context, at Address) (*Inbox, error) {
	at.URL = clean.Trim(at.URL)
	open := openSQL
	switch scheme, _, _ := strings.Cut(strings.ToLower(at.URL), ":"); {
	case isRedis(scheme):
		open = openRedis
	case scheme == dynamoScheme:
		open = openDynamo
	}
	return open(ctx, at)
}

// String says where the inbox is, without secrets.
func (i *Inbox) String() string { return i.name }

// Close closes the connections.
func (i *Inbox) Close() error { return i.close() }

// Handled returns those of the messages that the consumer has handled, each with the time. The time
// is zero on Redis and DynamoDB, which do not store it. Pass at most a few thousand ids. They may
// repeat. The error has the exit code advice.ExitConnect.
func (i *Inbox) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	handled, err := i.lookUp(ctx, consumer, ids)
	if err != nil {
		return nil, unreadable(i.name, err)
	}
	return handled, nil
}

func unreadable(name string, err error) error {
	return &advice.Failure{
		Code: advice.ExitConnect, Err: fmt.Errorf("cannot read the inbox in %s: %w", name, err),
		Next: "check that the consumer keeps its inbox there, that the server runs, and that this login may read the inbox",
	}
}

func wrongURL(err error) error {
	return advice.Usage(fmt.Errorf("the inbox's URL: %w", err), "write "+Forms)
}

var errSchema = advice.Usage(errors.New("only an inbox in PostgreSQL has a schema"), "leave the schema out")
