package postgres

import (
	"context"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/sideeffect"
	"github.com/postrider/postrider/store/pgstore"
)

// Inbox implements database.Database.
func (p *DB) Inbox() inbox.Forgetter { return pgstore.Inbox{DB: p.Pool, Schema: p.Schema} }

// InboxOf implements database.Database.
func (p *DB) InboxOf(consumer string) sideeffect.Inbox {
	return sideeffect.InboxOf(pgstore.Inbox{DB: p.Pool, Schema: p.Schema}, consumer)
}

// ExpireLeases implements database.Database.
func (p *DB) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := p.Pool.Exec(ctx, `UPDATE `+p.Schema.Table("cursor")+` SET token = gen_random_uuid(), lease_until = clock_timestamp()
		WHERE route = $1 AND owner = $2 AND lease_until > clock_timestamp()`, route, owner)
	return err
}
