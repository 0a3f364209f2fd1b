package snippets

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
)

var Cleanup = postrider.NewTopic[postrider.Run]("cleanup")

var nightly = Cleanup.Handle("cleanup", purge).Cron("0 3 * * *", "Europe/Berlin")

func purge(ctx context.Context, tx pgx.Tx, m postrider.Received[postrider.Run]) error {
	_, err := tx.Exec(ctx, `DELETE FROM sessions WHERE expires_at < $1`, m.Data.At)
	return err
}
