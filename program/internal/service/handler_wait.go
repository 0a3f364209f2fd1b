package service

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/relay"
)

const (
	// longestStartPause is the longest pause between two checks of a database that is not available yet.
	longestStartPause = 2 * time.Second
	// repeatWaitingEvery is how often the log repeats an unchanged reason for waiting.
	repeatWaitingEvery = 30 * time.Second
)

// relayWhenAvailable is relayDatabase, but retries until the database is reachable and migrated.
// Meanwhile the log and /readyz give the reason.
func (s *shared) relayWhenAvailable(ctx context.Context, c *config.Config) error {
	opened, open := false, s.handlers.Open
	s.handlers.Open = func(db database.Database, store relay.Store) (relay.Store, []outbox.Publisher) {
		opened = true
		return open(db, store)
	}
	pause := backoff.Backoff{Most: longestStartPause}
	var logged string
	var loggedAt time.Time
	for {
		err := s.relayDatabase(ctx, c)
		if err == nil || opened {
			return err
		}
		// The error and its advice can each have a URL. In one text, redaction would remove all between them.
		reason := texts.OneText(err)
		fix := "check the database and its URL; the worker starts automatically once it can connect"
		if failure, ok := errors.AsType[*advice.Failure](err); ok && failure.Next != "" {
			fix = failure.Next
		}
		s.handlers.Server.notReady(s.registry, "waiting for the database: "+config.Redact(reason))
		if reason != logged || time.Since(loggedAt) >= repeatWaitingEvery {
			logged, loggedAt = reason, time.Now()
			s.Logger.Warn("waiting for the database; no handler runs until it is available", "error", reason, "fix", fix)
		}
		s.handlers.Waiting()
		if !pause.Sleep(ctx) {
			return nil
		}
	}
}

// WithAdvice returns the text of an error in one line, followed by its advice.
func WithAdvice(err error) string {
	text := texts.OneText(err)
	if failure, ok := errors.AsType[*advice.Failure](err); ok && failure.Next != "" {
		text += "; " + failure.Next
	}
	return text
}
