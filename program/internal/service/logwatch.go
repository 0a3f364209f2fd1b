package service

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/program/internal/database"
)

// watchLogEvery is how often logWatch looks for changes that were made to the log by hand.
const watchLogEvery = time.Minute

// logWatch reports harmful changes that were made to the log by hand and that do not stop
// the relay. The relay itself reports those that stop it. It is safe for concurrent use.
type logWatch struct {
	find func(context.Context) ([]admin.Damage, error)
	log  *slog.Logger

	mu    sync.Mutex
	found []string
}

func newLogWatch(db database.Database, log *slog.Logger) *logWatch {
	return &logWatch{log: log, find: func(ctx context.Context) (all []admin.Damage, err error) {
		tables, err := db.Status(ctx) // the relay may have started during a reshard
		if err != nil {
			return nil, err
		}
		for shard := range tables.Shards {
			problems, err := db.Inspect(ctx, shard)
			if err != nil {
				return nil, err
			}
			all = append(all, problems...)
		}
		return all, nil
	}}
}

// start looks for changes regularly, until ctx ends or stop is called. It ignores errors of
// the database, because the relay reports them.
func (w *logWatch) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		every := time.NewTicker(watchLogEvery)
		defer every.Stop()
		for ctx.Err() == nil {
			w.look(ctx)
			select {
			case <-every.C:
			case <-ctx.Done():
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

func (w *logWatch) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, watchLogEvery)
	defer cancel()
	problems, err := w.find(ctx)
	if err != nil {
		return
	}
	var found []string
	for _, p := range problems {
		if p.Stops {
			continue
		}
		found = append(found, p.String())
		if !slices.Contains(w.notes(), found[len(found)-1]) {
			w.log.Warn("someone changed a message table by hand", "shard", p.Shard, "problem", p.Text, "fix", p.Mend)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found = found
}

// notes returns the changes that the last look found.
func (w *logWatch) notes() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.found)
}
