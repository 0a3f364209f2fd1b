package poll

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Before returns the other routes that have already read messages of these topics. It
// implements relay.Continuer.
func (s *Store) Before(ctx context.Context, route string, topics []string) ([]relay.Predecessor, error) {
	shards, _, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	before, err := pgstore.Before(ctx, s.cfg.Pool, s.cfg.Schema, shards, route, topics)
	if err != nil {
		return nil, fmt.Errorf("read the other routes' positions: %w", err)
	}
	return before, nil
}

// Continue moves the state of an old route (from) to a new one (route). It reports whether it
// did so. It implements relay.Continuer.
func (s *Store) Continue(ctx context.Context, route, from string) (bool, error) {
	return pgstore.Continue(ctx, s.cfg.Pool, s.cfg.Schema, route, from)
}
