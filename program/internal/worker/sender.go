package worker

import (
	"encoding/json"
	"io"
	"sync"
	"time"
)

// flushTimeout is how long an exit waits for a parent that does not read.
const flushTimeout = 5 * time.Second

// sender writes lines to the parent, and combines those that are waiting into one write. It never
// blocks the relay. Its buffer stays small because the relay stops when the parent does not respond.
type sender struct {
	mu      sync.Mutex
	changed *sync.Cond
	buffer  []byte
	closed  bool
	flushed chan struct{}
}

func newSender(w io.Writer) *sender {
	s := &sender{flushed: make(chan struct{})}
	s.changed = sync.NewCond(&s.mu)
	go func() {
		defer close(s.flushed)
		for lines := s.take(); len(lines) > 0; lines = s.take() {
			_, _ = w.Write(lines) // a dead parent is detected on the reading side
		}
	}()
	return s
}

// take waits for lines. It returns none after the last ones.
func (s *sender) take() (lines []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.buffer) == 0 && !s.closed {
		s.changed.Wait()
	}
	lines, s.buffer = s.buffer, nil
	return lines
}

// Write queues whole lines.
func (s *sender) Write(lines []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffer = append(s.buffer, lines...)
	s.changed.Signal()
	return len(lines), nil
}

func (s *sender) send(o output) {
	_ = json.NewEncoder(s).Encode(o) // neither the encoding nor Write can fail
}

func (s *sender) close() {
	s.mu.Lock()
	s.closed = true
	s.changed.Signal()
	s.mu.Unlock()
	select {
	case <-s.flushed:
	case <-time.After(flushTimeout):
	}
}
