package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
)

// Members returns the relays at work, sorted by owner.
func Members(ctx context.Context, d *Dialect, db *sql.DB) (members []admin.RelayStatus, err error) {
	err = sqltx.EachRow(ctx, d.pool(db), membersSQL, nil, func(scan func(...any) error) error {
		m, routes, err := scanMember(scan)
		if err != nil {
			return err
		}
		if json.Unmarshal([]byte(routes), &m.Routes) != nil {
			m.Routes = nil // somebody has changed them by hand
		}
		members = append(members, m)
		return nil
	})
	if err != nil {
		return nil, d.errorf("read the running relays: %w", err)
	}
	return members, nil
}

// scanMember reads a row of membersSQL. It returns the text of the column routes as it is.
func scanMember(scan func(...any) error) (m admin.RelayStatus, routes string, err error) {
	var joined, expires int64
	err = scan(&m.Owner, &routes, &joined, &expires)
	m.JoinedAt, m.Expires = time.UnixMicro(joined).UTC(), time.UnixMicro(expires).UTC()
	return m, routes, err
}
