// Package redisinbox is the inbox for consumers that write their effects to Redis. One
// script writes both the effect and the record that the message was handled. Redis runs
// nothing else in between. So either both happen or neither.
//
// Create a [Store] with [New], and pass it to [inbox.New]. Consumers that write to a SQL database use
// their store's inbox instead.
//
//	store, err := redisinbox.New(redisinbox.Config{Client: client})
//	…
//	counter := inbox.New(store, "counter", inbox.Options{})
//	err = counter.Consume(ctx, consumer, func(_ context.Context, tx *redisinbox.Tx, m outbox.Message) error {
//		tx.Do("HINCRBY", "seen", m.Type, 1)
//		return nil
//	})
//
// Set maxmemory-policy to noeviction. With any other policy Redis may evict records, and a redelivered
// message then takes effect again.
//
// Records and effects are as durable as the server makes them. With appendonly yes and appendfsync
// always they survive a crash. Otherwise a crash or a failover can undo both the record and the effect.
// The message is not redelivered, because it was already acknowledged.
//
// Redis has no rollback. If it rejects a command of an effect (a wrong type, too few arguments), the
// commands before it remain applied, and the message is not recorded. The message is redelivered, and
// those commands run again. So put the command that may be rejected first.
//
// In a cluster, all keys of one transaction must be in one slot. Give Config.Prefix a hash
// tag, and use the same tag in the keys of the effect:
//
//	redisinbox.New(redisinbox.Config{Client: cluster, Prefix: "{shop}:inbox:"})
//	tx.Do("HINCRBY", "{shop}:sold", product, 1)
//
// A cluster needs Redis 7.0 or newer. Older versions do not reject keys of another slot.
package redisinbox

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

var _ inbox.Store[*Tx] = (*Store)(nil)

// DefaultPrefix is the default of Config.Prefix.
const DefaultPrefix = "postrider:inbox:"

// MaxArgs is the maximum number of arguments of a command in an effect, its name included.
// Lua passes at most 8000 arguments to a function (LUAI_MAXCSTACK in Redis). MaxArgs leaves
// some room.
const MaxArgs = 7000

// Config says where the records are stored.
type Config struct {
	// Client is the Redis client. Required.
	Client redis.UniversalClient
	// Prefix is the beginning of the keys of all records. The default is DefaultPrefix.
	Prefix string
	// Keep is how long records are kept, by Redis's clock. Redis deletes them after that. Keep
	// must be longer than the time during which a duplicate can arrive. Because of replays and
	// dead letters, that is as long as the outbox and the broker keep messages. The shortest value
	// is an hour. The default is 0: records are kept forever.
	Keep time.Duration
}

// Store is an inbox in Redis. It is safe for concurrent use.
type Store struct{ config Config }

// New returns a Store. The error contains all problems of the config. New does not call
// Redis.
func New(c Config) (*Store, error) {
	var errs []error
	if c.Client == nil {
		errs = append(errs, errors.New("redisinbox: Config.Client is nil"))
	}
	if c.Keep != 0 {
		errs = append(errs, contract.CheckInboxRetention("redisinbox: Config.Keep", c.Keep))
	}
	if c.Prefix == "" {
		c.Prefix = DefaultPrefix
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return &Store{config: c}, nil
}

// Tx collects the commands of one transaction. Use it only inside the function that InTx passed
// it to, and only from one goroutine.
type Tx struct {
	records  []string // keys of the records
	commands [][]any
}

// Do adds a command of an effect to the transaction, for example:
//
//	tx.Do("INCRBY", "sold:"+product, 2)
//
// args may have any type that go-redis accepts as an argument. You cannot read the
// command's result. Redis refuses commands that block or that it does not run in scripts.
// You see this error when InTx writes the transaction.
func (tx *Tx) Do(command string, args ...any) {
	tx.commands = append(tx.commands, append([]any{command}, args...))
}

// InTx runs fn. Then Redis runs the commands that fn added to the Tx, all in one script. If
// fn returns an error, nothing is written.
//
// fn may run more than once. If another consumer recorded the same message in the meantime,
// nothing is written. InTx then runs fn again with a new Tx, and fn sees that record. So fn
// must have no effects except those that it adds to the Tx.
//
// If Redis accepts no writes at the moment (it is a replica, or its memory is full), the
// error has the class outbox.ClassUnavailable.
//
// After a Redis or network error, either everything is written or nothing, unless Redis refused
// a command. The message is redelivered, and its record shows whether it was handled.
func (s *Store) InTx(ctx context.Context, fn func(*Tx) error) error {
	for {
		tx := &Tx{}
		if err := fn(tx); err != nil {
			return err
		}
		done, err := s.write(ctx, tx)
		if err != nil {
			servers := isServers(err)
			err = fmt.Errorf("redisinbox: write %d records and %d commands: %w", len(tx.records), len(tx.commands), err)
			if servers {
				err = outbox.Unavailable(err)
			}
			return err
		}
		if done {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("redisinbox: another transaction has recorded the same message: %w", err)
		}
	}
}

// isServers reports whether Redis accepts no writes at all at the moment. The first word of
// an error tells:
// https://redis.io/docs/latest/develop/reference/protocol-spec/#simple-errors
func isServers(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok {
		return false
	}
	word, _, _ := strings.Cut(reply.Error(), " ")
	return slices.Contains([]string{"READONLY", "OOM", "MISCONF", "NOREPLICAS", "LOADING", "MASTERDOWN", "CLUSTERDOWN", "BUSY", "TRYAGAIN"}, word)
}

//go:embed write.lua
var writeSource string

var writeScript = redis.NewScript(writeSource)

// write returns false if one of the messages was recorded before.
func (s *Store) write(ctx context.Context, tx *Tx) (done bool, err error) {
	if len(tx.records)+len(tx.commands) == 0 {
		return true, nil
	}
	args := []any{s.config.Keep.Milliseconds()}
	for _, command := range tx.commands {
		if len(command) > MaxArgs {
			return false, fmt.Errorf("command %v has %d arguments, at most %d are allowed", command[0], len(command), MaxArgs)
		}
		args = append(append(args, len(command)), command...)
	}
	return writeScript.Run(ctx, s.config.Client, tx.records, args...).Bool()
}

// Record looks for the record that consumer handled the message. If there is none, it adds
// the record to the transaction and returns true. A second call for the same message in one
// transaction returns false.
func (s *Store) Record(ctx context.Context, tx *Tx, consumer string, id uuid.UUID) (first bool, err error) {
	if consumer == "" {
		return false, errors.New("redisinbox: the consumer has no name")
	}
	key := stored.RedisInboxKey(s.config.Prefix, id, consumer)
	for _, known := range tx.records {
		if known == key {
			return false, nil
		}
	}
	n, err := s.config.Client.Exists(ctx, key).Result()
	if err != nil {
		return false, fmt.Errorf("redisinbox: read the record of message %s for consumer %q: %w", id, consumer, err)
	}
	if n > 0 {
		return false, nil
	}
	tx.records = append(tx.records, key)
	return true, nil
}
