package inbox

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// Forgetter is an optional interface of a Store that can delete old records. The records of
// dynamoinbox.Store and redisinbox.Store expire automatically.
type Forgetter interface {
	// Forget deletes the consumer's records whose age exceeds older, by the store's clock. It uses
	// short transactions. It returns the number of deleted records, even with an error. It refuses
	// a time under an hour.
	//
	// If a message is redelivered after its record was deleted, it is handled again. So keep
	// records for longer than the broker keeps messages, dead letters included. Also set
	// inbox_retention on the relay's route to the same duration, so that operators cannot replay
	// older messages.
	//
	// [Forgetting] calls Forget periodically.
	Forget(ctx context.Context, consumer string, older time.Duration) (int64, error)
}

// forgetEvery is how often Forgetting looks for old records.
const forgetEvery = time.Hour

// Forgetting is a Consumer that also deletes old records of its inbox. Without it the inbox
// grows forever. It calls Store.Forget when it starts and then every hour. Several processes
// may do this concurrently.
//
// An Inbox made by New does this automatically, and needs the consumer's name only once.
type Forgetting struct {
	// Consumer receives the messages. Required.
	Consumer
	// Store holds the records. Required.
	Store Forgetter
	// Name is the consumer name that was given to Once. Required.
	Name string
	// Keep is how long records are kept, at least an hour; see Forgetter.Forget. The default is 0: forever.
	Keep time.Duration
	// Logger logs the errors of Store. After an error, Forgetting tries again an hour
	// later. The default is slog.Default().
	Logger *slog.Logger
}

// Consume implements Consumer.
func (f Forgetting) Consume(ctx context.Context, handle Handler) error {
	if err := checkKeep("Forgetting.Keep", f.Keep); err != nil {
		return err
	}
	forgetting, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	if f.Keep > 0 {
		running.Go(func() { f.forget(forgetting) })
	}
	return f.Consumer.Consume(ctx, handle)
}

// checkKeep refuses at the start what Forget would refuse each hour, where only the log would show it.
func checkKeep(name string, keep time.Duration) error {
	if keep <= 0 {
		return nil
	}
	if err := contract.CheckInboxRetention(name, keep); err != nil {
		return fmt.Errorf("inbox: %w", err)
	}
	return nil
}

func (f Forgetting) forget(ctx context.Context) {
	again := time.NewTicker(forgetEvery)
	defer again.Stop()
	for {
		f.forgetOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
	}
}

func (f Forgetting) forgetOnce(ctx context.Context) {
	if _, err := f.Store.Forget(ctx, f.Name, f.Keep); err != nil && ctx.Err() == nil {
		cmp.Or(f.Logger, slog.Default()).ErrorContext(ctx, "cannot delete old inbox records, so the inbox grows; messages are not affected", "consumer", f.Name, "error", err,
			"fix", "check that the database is reachable, and that the user may delete from the inbox")
	}
}
