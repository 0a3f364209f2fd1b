package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
)

// A finder looks for one kind of trouble that the figures of a Status do not show.
// It adds an admin.Finding to s.Found for each case. s has its figures already.
// An error means that the finder cannot tell, and ends the whole Status.
type finder func(ctx context.Context, tx pgx.Tx, schema Schema, o admin.StatusOptions, s *admin.Status) error

// finders run in this order.
var finders = []finder{
	findReadOnly,
	findSplitOrLockers,
	findInboxHolders,
	findHandlerBlockers,
	findDamage,
	findHidden,
	findOverdue,
	findLargeSlots,
	findAdopted,
	findCaptured,
	findOutdatedTriggers,
	findUnrecordedAdoptions,
	findCommitTriggers,
	findAfterSplit,
	findLeftovers,
}

// readOnlySQL ignores a setting of this role or session, because relays may have another role.
const readOnlySQL = `SELECT EXISTS (SELECT FROM pg_catalog.pg_settings WHERE name = 'default_transaction_read_only' AND setting = 'on'
	AND source IN ('configuration file', 'command line', 'database'))`

// findReadOnly explains why routes have no relay on a server that takes no writes, such as the old
// primary of a switchover. Relays cannot even write that they are there.
func findReadOnly(ctx context.Context, tx pgx.Tx, _ Schema, _ admin.StatusOptions, s *admin.Status) error {
	if len(s.Relays) > 0 {
		return nil
	}
	var readOnly bool
	err := tx.QueryRow(ctx, readOnlySQL).Scan(&readOnly)
	if readOnly {
		s.Found = append(s.Found, storefindings.PostgresReadOnly())
	}
	return err
}

// findDamage looks for changes that somebody made to the message tables by hand. A relay that
// finds numbers given out a second time gives its lease up. So only shards without a lease are
// checked for that.
func findDamage(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	shards := shardsUpTo(s.Shards)
	stopped := make([]bool, s.Shards) // that comes first, and its repair may mend the routes, too
	for _, shard := range shards {
		problems, err := Inspect(ctx, tx, schema, shard)
		if err != nil {
			return err
		}
		s.Log = append(s.Log, problems...)
		stopped[shard] = slices.ContainsFunc(problems, func(p admin.Damage) bool { return p.Stops })
	}
	tails, err := Tails(ctx, tx, schema, shards) // read again, after the positions were read
	if err != nil {
		return err
	}
	for i := range s.Routes {
		for _, at := range s.Routes[i].Shards {
			if stopped[at.Shard] {
				continue
			}
			route := s.Routes[i].Name
			var problem *admin.Damage
			if at.Owner == "" {
				if problem, err = findReused(ctx, tx, schema, route, at.Shard, seenHereSQL); err != nil {
					return err
				}
			}
			switch tail := tails[at.Shard]; {
			case problem != nil:
				s.Log = append(s.Log, *problem)
			case tail < at.Position:
				s.Log = append(s.Log, schema.wentBack(route, at.Shard, tail, at.Position))
			}
		}
	}
	return nil
}

// KindHidden is the Kind of a Finding about messages that relays may not see.
const KindHidden admin.Kind = "hidden"

// securedTablesSQL lists the schema's tables that have row level security.
const securedTablesSQL = `SELECT relname::text FROM pg_catalog.pg_class WHERE relnamespace = $1::text::regnamespace AND relrowsecurity ORDER BY 1`

// blindRolesSQL lists roles that do not see every row of these tables. Either row level security
// applies to them, or they may not read one of the first $3 tables. Only roles that may write marks
// are listed, because only these could relay. Row level security never applies to superusers and to
// roles with BYPASSRLS. It applies to the owner and the owner's members only where the table forces
// it (PostgreSQL documentation, "Row Security Policies").
const blindRolesSQL = `SELECT r.rolname::text, b.lacks, array_agg(l.name ORDER BY l.place)
	FROM unnest($1::text[]) WITH ORDINALITY AS l (name, place)
	JOIN pg_catalog.pg_class AS t ON t.oid = to_regclass(l.name)
	CROSS JOIN pg_catalog.pg_roles AS r
	CROSS JOIN LATERAL (SELECT l.place <= $3::int AND NOT has_table_privilege(r.oid, t.oid, 'SELECT') AS lacks,
		t.relrowsecurity AND NOT r.rolbypassrls AND (t.relforcerowsecurity OR NOT pg_has_role(r.oid, t.relowner, 'USAGE')) AS hidden) AS b
	WHERE r.rolcanlogin AND NOT r.rolsuper AND has_table_privilege(r.oid, $2::text, 'INSERT') AND (b.lacks OR b.hidden)
	GROUP BY r.rolname, b.lacks ORDER BY 1, 2`

// findHidden explains why relays do not read a shard: their role may not see its messages, or the
// rows of another table of the outbox. It looks only if there is a shard that no relay holds,
// because a relay that cannot see everything gives its leases up.
func findHidden(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	held := make([]bool, s.Shards)
	for i := range s.Routes {
		for _, at := range s.Routes[i].Shards {
			held[at.Shard] = held[at.Shard] || at.Owner != ""
		}
	}
	var free []string
	for shard, h := range held {
		if !h {
			free = append(free, schema.Log(shard))
		}
	}
	if len(free) == 0 {
		return nil
	}
	rows, _ := tx.Query(ctx, securedTablesSQL, schema.Quoted()) // CollectRows returns the error
	secured, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("find tables with row level security: %w", err)
	}
	suspects := slices.Clone(free)
	for _, name := range secured {
		if table := schema.Table(name); !slices.Contains(suspects, table) {
			suspects = append(suspects, table)
		}
	}
	rows, _ = tx.Query(ctx, blindRolesSQL, suspects, schema.Table("mark"), len(free)) // ForEachRow returns the error
	var role string
	var lacks bool
	var names []string
	_, err = pgx.ForEachRow(rows, []any{&role, &lacks, &names}, func() error {
		if lacks {
			s.Found = append(s.Found, storefindings.MissingGrant(role, Identifier(role), names))
		} else {
			s.Found = append(s.Found, storefindings.RowSecurity(role, Identifier(role), names))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("find roles that cannot see all messages: %w", err)
	}
	return nil
}

// overdueSQL reads one row of each shard's index parked_due. It skips rows that are due at once.
// They have no due time, so they cannot be late.
const overdueSQL = `SELECT c.route, min(first.due_at) FROM {s}.cursor AS c
	CROSS JOIN LATERAL (SELECT due_at FROM {s}.parked AS p WHERE p.route = c.route AND p.shard = c.shard AND p.due_at IS NOT NULL AND p.due_at > ` + byOperatorSQL + `
		ORDER BY p.due_at, p.arrival LIMIT 1) AS first
	WHERE first.due_at <= clock_timestamp() GROUP BY c.route`

// findOverdue sets OldestDue of each route: since when its parked messages are due. They wait
// for a relay, though they do not count as pending.
func findOverdue(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	rows, err := tx.Query(ctx, schema.SQL(overdueSQL))
	if err != nil {
		return err
	}
	var name string
	var at time.Time
	_, err = pgx.ForEachRow(rows, []any{&name, &at}, func() error {
		if route := s.Route(name); route != nil {
			route.OldestDue = at
		}
		return nil
	})
	return err
}

// KindSlot is the Kind of a Finding about a replication slot.
const KindSlot admin.Kind = "slot"

// The name of a relay's slot begins with postrider_, unless wal.slot says otherwise.
const relaySlotsSQL = `SELECT slot_name::text, active, pg_wal_lsn_diff(pg_current_wal_lsn(), restart_lsn)::bigint
	FROM pg_catalog.pg_replication_slots
	WHERE database = current_database() AND plugin = '` + StreamPlugin + `' AND (slot_name = $1 OR starts_with(slot_name::text, 'postrider_'))
		AND restart_lsn IS NOT NULL
	ORDER BY slot_name`

// findLargeSlots looks for slots of relays that make the server keep much of its write-ahead log:
// more than half of what o.MaxRetained allows. The write-ahead log may fill the disk. It also
// sets s.Slots.
func findLargeSlots(ctx context.Context, tx pgx.Tx, _ Schema, o admin.StatusOptions, s *admin.Status) error {
	rows, err := tx.Query(ctx, relaySlotsSQL, o.Slot)
	if err != nil {
		return err
	}
	var name string
	var active bool
	var kept int64
	_, err = pgx.ForEachRow(rows, []any{&name, &active, &kept}, func() error {
		slot := admin.Slot{Name: name, Active: active, Retained: kept}
		s.Slots = append(s.Slots, slot)
		if kept > o.MaxRetained/2 {
			s.Found = append(s.Found, storefindings.LargeSlot(slot, Literal(name)))
		}
		return nil
	})
	return err
}
