package prove

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/proof/history"
	"github.com/postrider/postrider/internal/servers/pgserver"
)

// A burst has many more messages in each shard than the 32 numbers by which a standby's sequence
// can be ahead. So the new primary draws numbers that the relays have already sent from the old one.
const burstKeys, burstPerKey = 24, 20

const promoteSQL = `DO 'BEGIN ASSERT pg_promote(), ''the standby is not promoted after a minute''; END'`

var endReplicationSQL = []string{
	`ALTER SYSTEM SET primary_conninfo = ''`, `SELECT pg_reload_conf()`,
	`DO 'BEGIN WHILE EXISTS (SELECT FROM pg_stat_wal_receiver) LOOP PERFORM pg_sleep(0.01); END LOOP; END'`,
}

// failover promotes a standby that lags, and switches as a proxy would. Nobody tells the relays.
// They work on the old primary while the producers already write to the new one. Then their
// statements hang or fail, and new connections reach the new primary while their leases still run.
func failover(ctx context.Context, r *run, victims []*relay, _ time.Duration) error {
	c := r.Database.cluster
	old := c.primary.Load()
	standby, err := old.LiveStandby(ctx)
	if err != nil {
		return err
	}
	if err := r.lagAndPromote(ctx, standby); err != nil {
		return errors.Join(err, standby.Close())
	}
	c.primary.Store(standby)
	c.pool.Reset()
	r.workload.burst(ctx)
	r.pause(ctx, time.Second) // a relay's pool then replaces its unused connections without an error

	heal := setLinks(victims, toDatabase, silent)
	r.pause(ctx, 60*time.Millisecond) // until a poll hangs, so that a settle can be the first to switch
	for _, v := range victims {
		v.toDatabase.Switch(addressOf(standby).Host)
	}
	r.pause(ctx, r.Plan.Lease/2)
	if err := errors.Join(old.Kill(), old.Close()); err != nil {
		return err
	}
	heal()
	return r.recordErased(ctx, addressOf(old).Port())
}

// lagAndPromote ends the replication, and lets the relays send messages that the standby lacks.
func (r *run) lagAndPromote(ctx context.Context, standby *pgserver.Server) error {
	if err := tell(ctx, standby, endReplicationSQL...); err != nil {
		return err
	}
	r.workload.burst(ctx)
	written := time.Now()
	r.await(ctx, r.Plan.Lease, func() bool { return !r.recorder.waitsSince(written) })
	return tell(ctx, standby, promoteSQL)
}

// recordErased asks the new primary about each transaction that has sent its COMMIT to the old one.
func (r *run) recordErased(ctx context.Context, oldPort string) error {
	commits := r.workload.takeCommits(oldPort)
	rows, _ := r.Database.cluster.pool.Query(ctx, r.Database.fill(withoutWitnessSQL), slices.Collect(maps.Keys(commits))) // CollectRows returns the error
	erased, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("look for commits that the new primary lacks: %w", err)
	}
	for _, name := range erased {
		t := commits[name]
		<-t.ended // at once, because its server is gone
		r.recorder.add(history.Event{Event: history.Erase, Txn: name})
		if t.confirmed {
			r.recorder.forget(t.ids)
		}
	}
	return nil
}

// burst writes many messages in one transaction.
func (w *workload) burst(ctx context.Context) {
	w.bulk.transact(ctx, "burst", func(t *transaction) error {
		for key := range burstKeys {
			if err := t.enqueue(fmt.Sprint("burst-", key), burstPerKey); err != nil {
				return err
			}
		}
		return nil
	})
}

// witness writes the transaction's witness, and notes on which server it is about to commit.
func (t *transaction) witness() error {
	var port string
	if err := t.tx.QueryRowContext(t.ctx, t.db.fill(witnessSQL), t.name).Scan(&port); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.commits[port] == nil {
		t.commits[port] = map[string]*transaction{}
	}
	t.commits[port][t.name] = t
	return nil
}

func (w *workload) takeCommits(port string) map[string]*transaction {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer delete(w.commits, port)
	return w.commits[port]
}
