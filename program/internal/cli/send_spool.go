package cli

import (
	"bytes"
	"compress/flate"
	"encoding/gob"
	"errors"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// A page ends at either limit. PostgreSQL ends the transaction if the client takes too long to
// prepare the next one.
const (
	spoolPageMessages = 200
	spoolPageBytes    = 4 << 20
)

// spool holds validated messages until all input is read. As structs, small messages take many times
// the size of their lines, so it compresses each full page. A temporary file would leave payloads on
// disk, and fail in a read-only container.
type spool struct {
	firstID    uuid.UUID // zero without messages
	full       [][]byte
	last       []outbox.Message
	lastBytes  int
	compressor *flate.Writer
}

func (s *spool) add(m outbox.Message) error {
	if s.firstID == uuid.Nil {
		s.firstID = m.ID
	}
	if len(s.last) == spoolPageMessages || s.lastBytes >= spoolPageBytes {
		if err := s.compressLast(); err != nil {
			return err
		}
	}
	s.last, s.lastBytes = append(s.last, m), s.lastBytes+len(m.Payload)
	return nil
}

func (s *spool) compressLast() error {
	if s.compressor == nil {
		s.compressor, _ = flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	}
	var page bytes.Buffer
	s.compressor.Reset(&page)
	if err := errors.Join(gob.NewEncoder(s.compressor).Encode(s.last), s.compressor.Close()); err != nil {
		return err
	}
	s.full, s.last, s.lastBytes = append(s.full, bytes.Clone(page.Bytes())), nil, 0
	return nil
}

// eachPage is a database.Pages.
func (s *spool) eachPage(use func([]outbox.Message) error) error {
	for _, compressed := range s.full {
		var page []outbox.Message
		if err := gob.NewDecoder(flate.NewReader(bytes.NewReader(compressed))).Decode(&page); err != nil {
			return err
		}
		if err := use(page); err != nil {
			return err
		}
	}
	return use(s.last)
}
