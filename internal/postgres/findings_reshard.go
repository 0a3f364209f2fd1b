package postgres

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
)

// findSplitOrLockers does not blame a running split for its locks.
func findSplitOrLockers(ctx context.Context, tx pgx.Tx, schema Schema, o admin.StatusOptions, s *admin.Status) error {
	if !ReshardRunning(ctx, tx, schema.Name()) {
		return findLockers(ctx, tx, schema, o, s)
	}
	s.Found = append(s.Found, storefindings.Resharding())
	return nil
}

// findAfterSplit finds the problems that only a resharded outbox can have.
func findAfterSplit(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	parents, err := formerParents(ctx, tx, schema, s.Shards)
	if err != nil || parents == 0 {
		return err
	}
	return findMissingForwarding(ctx, tx, schema, parents, s)
}

// findMissingForwarding finds the triggers of the first shards that somebody has dropped or disabled.
func findMissingForwarding(ctx context.Context, tx pgx.Tx, schema Schema, needed int, s *admin.Status) error {
	existing, err := forwarding(ctx, tx, schema)
	if err != nil {
		return err
	}
	var tables, repairs []string
	for shard := range needed {
		if !slices.Contains(existing, shard) {
			tables = append(tables, schema.Log(shard))
			repairs = append(repairs, schema.lockedScript(shard, forwardTriggerSQL))
		}
	}
	if tables != nil {
		s.Found = append(s.Found, storefindings.NotForwarding(tables, strings.Join(repairs, "; ")))
	}
	return nil
}
