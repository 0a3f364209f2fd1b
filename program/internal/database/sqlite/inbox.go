package sqlite

import (
	"context"
	"encoding/json"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/store/sqlitestore"
)

const handledSQL = `SELECT i.id, i.handled_at FROM json_each(?2) AS w
	CROSS JOIN postrider_inbox AS i ON i.consumer = ?1 AND i.id = unhex(w.value, '-')`

func (s *sqlite) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	if s.look == nil {
		return nil, sqlitestore.ErrNoTables
	}
	list, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}
	rows, err := s.look.QueryContext(ctx, handledSQL, consumer, string(list))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	handled := make(map[uuid.UUID]time.Time, len(ids))
	for rows.Next() {
		var id uuid.UUID
		var micros int64
		if err := rows.Scan(&id, &micros); err != nil {
			return nil, err
		}
		handled[id] = time.UnixMicro(micros)
	}
	return handled, rows.Err()
}
