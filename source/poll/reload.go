package poll

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

// Reload implements contract.Reloader. It has its own reader, because Receive runs at the same time.
func (l *lease) Reload(ctx context.Context, seqs []int64) ([]relay.Delivery, error) {
	if l.reloader == nil {
		r := l.reader
		l.reloader = newReader(r.db, r.schema, r.route, r.shard, r.token)
		l.reloader.rowsHidden, l.reloader.places = r.rowsHidden, r.places
		l.reloader.buildSQL(l.cursor.Log)
	}
	seqs = seqs[:min(len(seqs), l.reloader.decoder.rowsPerPage())]
	for begun := time.Now(); ; backoff.Pause(ctx, l.store.cfg.MinInterval) {
		got, err := l.reloader.read(ctx, seqs, numset.Range{First: 1, Last: 0}, 0, false)
		switch {
		case err != nil:
			return nil, err
		case got.origin != l.cursor.Origin:
			return nil, errAltered
		case len(got.rows) < len(seqs) && !got.stopped && l.store.cfg.Stream != nil && time.Since(begun) < maxWaitVisible:
			continue // see awaitVisible
		}
		for i := range got.rows {
			got.rows[i].Again = got.rows[i].Seq <= l.cursor.Pos
		}
		return got.rows, nil
	}
}
