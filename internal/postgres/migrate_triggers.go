package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// Each message table and the table of timers have a trigger that runs at commit. Adding it locks the table, and under
// load nobody gets the locks of all tables at once. So the function commit_install adds one in each transaction; see the
// migration 0020_commit.

const (
	// triggersSince is the first version with that function.
	triggersSince = 20

	// commitTriggerSQL has the statements of commit_install, for a message table that the caller has locked or created.
	commitTriggerSQL = `CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON {log} DEFERRABLE INITIALLY DEFERRED
		FOR EACH ROW EXECUTE FUNCTION {s}.commit_trigger();
		CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON {log} EXECUTE FUNCTION {s}.commit_trigger()`

	// installation stands in the result of Migrate if that has done nothing else.
	installation = "triggers of the message tables"
)

// installTriggers adds the missing triggers, and reports whether there were any.
func (h history) installTriggers(ctx context.Context, db DB, opts Options, started time.Time) (installed bool, err error) {
	const undone = "the migrations are applied, but not every message table has got its trigger"
	if len(h) < triggersSince {
		return false, nil
	}
	for {
		steps, err := retryMigration(ctx, db, opts, started, undone, h.attemptTrigger)
		if errors.Is(err, ErrLocked) {
			err = fmt.Errorf("%w. If long transactions always overlap, let producers wait for them. Repeat this until it returns false: %s",
				err, opts.Schema.SQL(`SELECT {s}.commit_install(max_pause => '10 s')`))
		}
		if err != nil || len(steps) == 0 {
			return installed, err
		}
		installed = true
	}
}

// attemptTrigger adds one trigger. It leaves the tables of a later version alone.
func (h history) attemptTrigger(ctx context.Context, tx pgx.Tx, opts Options) ([]string, error) {
	status, _, err := h.beginAttempt(ctx, tx, opts.Schema)
	if err != nil || status.Version != len(h) {
		return nil, err
	}
	var changed bool
	if err := tx.QueryRow(ctx, opts.Schema.SQL(`SELECT {s}.commit_install(interval '0')`)).Scan(&changed); err != nil || !changed {
		return nil, err
	}
	return []string{installation}, nil
}

// installScript returns a transaction for the timers, one for each message table, and one for the function's last step.
func installScript(opts Options) string {
	call := "pg_catalog." + quoteForTools(opts.Schema.SQL(`SELECT {s}.commit_install()`))
	line := pgtx.BeginScript + "; DO $migrate$ BEGIN EXECUTE " + call + "; END $migrate$; COMMIT;\n"
	return "-- Each of these adds one missing trigger.\n" + strings.Repeat(line, cmp.Or(opts.Shards, DefaultShards)+2)
}
