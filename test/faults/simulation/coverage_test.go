package simulation

import (
	"context"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// tables is the store's coverage, with the faults of the process's connection.
type tables struct {
	p     *process
	inner coverage.Tables
}

func (s *store) Coverage() coverage.Tables { return tables{s.p, s.inner.Coverage()} }

func (t tables) Cursors(ctx context.Context, shard int, routes []string) ([]*coverage.Cursor, error) {
	return query(ctx, t.p, "Cursors", func() ([]*coverage.Cursor, error) { return t.inner.Cursors(ctx, shard, routes) })
}

func (t tables) Names(ctx context.Context) (string, error) {
	return query(ctx, t.p, "Names", func() (string, error) { return t.inner.Names(ctx) })
}

func (t tables) Shard(ctx context.Context, shard int) (coverage.ShardRow, error) {
	return query(ctx, t.p, "Shard", func() (coverage.ShardRow, error) { return t.inner.Shard(ctx, shard) })
}

func (t tables) Topics(ctx context.Context, shard int, in coverage.Range, limit int) ([]coverage.Group, error) {
	return query(ctx, t.p, "Topics", func() ([]coverage.Group, error) { return t.inner.Topics(ctx, shard, in, limit) })
}

func (t tables) Messages(ctx context.Context, shard int, in coverage.Range, topic string, each func(coverage.Message)) error {
	return exec(ctx, t.p, "Messages", func() error { return t.inner.Messages(ctx, shard, in, topic, each) })
}

func (t tables) Scheduled(ctx context.Context, shard int, route string, limit int) ([]coverage.Group, error) {
	return query(ctx, t.p, "Scheduled", func() ([]coverage.Group, error) { return t.inner.Scheduled(ctx, shard, route, limit) })
}

func (t tables) Parked(ctx context.Context, shard int, route string, in coverage.Range, each func(coverage.Parked)) error {
	return exec(ctx, t.p, "Parked", func() error { return t.inner.Parked(ctx, shard, route, in, each) })
}

func (t tables) Failed(ctx context.Context, shard int, route string, limit int, each func(coverage.Parked)) error {
	return exec(ctx, t.p, "Failed", func() error { return t.inner.Failed(ctx, shard, route, limit, each) })
}

func (t tables) Write(ctx context.Context, fn func(coverage.Writer) error) error {
	return exec(ctx, t.p, "Subscribe", func() error { return t.inner.Write(ctx, fn) })
}
