package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/yield"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	// joinSQL also deletes old rows of other relays. A row that lasts for days was written while the
	// server's clock was wrong. The commit need not wait for the disk: the next look writes the row again.
	joinSQL = `WITH forgotten AS (DELETE FROM %[1]s WHERE relay IN (SELECT relay FROM %[1]s
			WHERE expires NOT BETWEEN clock_timestamp() - interval '1 minute' AND clock_timestamp() + interval '1 day' AND relay <> $1 FOR UPDATE SKIP LOCKED))
		INSERT INTO %[1]s AS f (relay, databases, expires) VALUES ($1, $2, clock_timestamp() + $3 * interval '1 microsecond')
		ON CONFLICT (relay) DO UPDATE SET expires = excluded.expires,
			databases = CASE WHEN f.databases = excluded.databases THEN f.databases ELSE excluded.databases END
		RETURNING set_config('synchronous_commit', 'off', true)`
	membersSQL = `SELECT relay, databases FROM %s WHERE expires > clock_timestamp() ORDER BY relay`
	leaveSQL   = `DELETE FROM %s WHERE relay = $1`
)

// Table is the Roster in the table fleet of the home database.
type Table struct {
	DB     pgstore.DB
	Schema pgstore.Schema
}

func (t Table) sql(statement string) string { return fmt.Sprintf(statement, t.Schema.Table("fleet")) }

// Look implements Roster.
func (t Table) Look(ctx context.Context, self Member, ttl time.Duration) ([]Member, error) {
	if _, err := t.DB.Exec(ctx, t.sql(joinSQL), self.Name, marked(self), ttl.Microseconds()); err != nil {
		return nil, fmt.Errorf("register with the fleet: %w", err)
	}
	return t.Members(ctx)
}

// Members returns the relays on the roster.
func (t Table) Members(ctx context.Context) ([]Member, error) {
	rows, _ := t.DB.Query(ctx, t.sql(membersSQL)) // CollectRows returns the error
	members, err := pgx.CollectRows(rows, scanMember)
	if err != nil {
		return nil, fmt.Errorf("read the fleet's list of relays: %w", err)
	}
	return members, nil
}

// The column databases also has marks. They sort before the names of databases, and no database can
// have such a name.
const (
	stateMark   = "/state="
	topicsMark  = "/topics="
	yieldedMark = "/yielded"
)

func marked(m Member) []string {
	marks := []string{stateMark + string(m.State), topicsMark + m.Topics}
	if m.Yielded {
		marks = append(marks, yieldedMark)
	}
	return append(marks, m.Databases...)
}

func scanMember(row pgx.CollectableRow) (Member, error) {
	var m Member
	err := row.Scan(&m.Name, &m.Databases)
	m.Databases = slices.DeleteFunc(m.Databases, func(name string) bool {
		if state, ok := strings.CutPrefix(name, stateMark); ok {
			m.State = yield.State(state)
		}
		if topics, ok := strings.CutPrefix(name, topicsMark); ok {
			m.Topics = topics
		}
		m.Yielded = m.Yielded || name == yieldedMark
		return strings.HasPrefix(name, "/")
	})
	return m, err
}

// Leave implements Roster.
func (t Table) Leave(ctx context.Context, name string) error {
	if _, err := t.DB.Exec(ctx, t.sql(leaveSQL), name); err != nil {
		return fmt.Errorf("deregister from the fleet: %w", err)
	}
	return nil
}
