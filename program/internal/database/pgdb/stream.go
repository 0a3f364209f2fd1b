package pgdb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/program/internal/advice"
)

// becausePooled is why messages come only by polling although source is auto.
const becausePooled = "auto: the database is behind a pooler: to stream, set direct_database to the server itself"

// openStream creates the stream of the write-ahead log, but does not start it. It returns
// nil if the settings do not want a stream, or if it is not possible.
func (p *DB) openStream(ctx context.Context, logger *slog.Logger) (*wal.Stream, error) {
	c, at := p.config, p.config.Database
	named := c.DirectDatabase.Kind != ""
	switch insists := c.Source == config.SourceWAL; {
	case c.Source == config.SourcePoll, p.session.pooled && !named && !insists:
		return nil, nil
	case p.session.pooled && !named:
		return nil, advice.Usage(fmt.Errorf("source is wal, but the database %s is behind a pooler, and streaming needs a connection to the server itself", c.Database),
			"set direct_database to the server itself, or source to auto or poll")
	case named && insists:
		tried, err := p.direct(ctx) // only to find out what is wrong with it
		if err == nil {
			err = tried.Close()
		}
		if err != nil {
			return nil, err
		}
	}
	if named {
		at = c.DirectDatabase
	}
	settings, err := settingsOf(at)
	if err != nil {
		return nil, err
	}
	set(settings.ConnConfig, carried)
	set(settings.ConnConfig, direct)
	s, err := wal.New(wal.Config{
		Pool: p.Pool, Conn: &settings.ConnConfig.Config, Login: at, Schema: p.Schema, Slot: c.WAL.Slot, Publication: c.WAL.Publication,
		PublishedOnly: c.Source != config.SourceWAL, MaxRetained: int64(c.WAL.MaxRetained), Logger: logger,
	})
	if err != nil {
		return nil, advice.Usage(err, "")
	}
	return s, nil
}

// Source returns how the relay learns of messages when it starts, and why. Later changes
// are reported by the stream itself.
func (p *DB) Source() (source, why string) {
	switch {
	case p.config.Source == config.SourcePoll:
		return config.SourcePoll, "set"
	case p.stream == nil:
		return config.SourcePoll, becausePooled
	}
	return p.config.Source, "polling, until the stream has started"
}

const (
	// These limits apply at the start if source is wal. firstWord is how long the start
	// waits for the stream's first report about the server. lastWord is how long it then
	// waits for the slot. The server creates the slot only after open transactions have
	// ended.
	firstWord, lastWord = 15 * time.Second, time.Second
	// lookForWord is the pause between two looks at the stream's state.
	lookForWord = 10 * time.Millisecond
)

// Start starts the stream, and messages come through it as soon as possible. Call
// stop after the relay has ended, because only then can the stream confirm what the relay
// settled last. If source is wal, and the server or the role does not allow streaming,
// Start returns an error.
func (p *DB) Start(ctx context.Context) (stop func(), err error) {
	if p.stream == nil {
		return func() {}, nil
	}
	before := p.stream.Status()
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	var group sync.WaitGroup
	group.Go(func() { p.stream.Run(running) })
	stop = func() { end(); group.Wait() }
	if p.config.Source != config.SourceWAL {
		return stop, nil
	}
	st := settled(ctx, p.stream, before)
	if st.State != wal.Refused {
		return stop, nil
	}
	stop()
	next := "set source to auto, which polls if it cannot stream"
	if st.Remedy != "" {
		next = st.Remedy + "; or " + next
	}
	return nil, &advice.Failure{Code: advice.ExitFinding, Err: errors.New("source is wal, but the relay cannot stream: " + st.Reason), Next: next}
}

// settled waits until the stream has begun, or says why it has not. before is its status
// before the start.
func settled(ctx context.Context, s *wal.Stream, before wal.Status) wal.Status {
	ends, said := time.Now().Add(firstWord), false
	for {
		st := s.Status()
		if st.State != wal.Waiting || ctx.Err() != nil || time.Now().After(ends) {
			return st
		}
		if !said && st.Reason != before.Reason {
			said, ends = true, time.Now().Add(lastWord)
		}
		select {
		case <-ctx.Done():
		case <-time.After(lookForWord):
		}
	}
}

// figures returns the stream's figures for the metrics.
func (p *DB) figures() metrics.StreamStats {
	st := p.stream.Status()
	return metrics.StreamStats{
		State: string(st.State), Streaming: st.State == wal.Streaming, Retained: st.Retained, Limit: int64(p.config.WAL.MaxRetained),
		Begun: st.Begun, Lost: st.Lost, GivenUp: st.GivenUp,
	}
}

// streamStates lists all states of a stream.
var streamStates = []string{string(wal.Streaming), string(wal.Behind), string(wal.Standby), string(wal.Waiting), string(wal.Refused)}
