package contender

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/store/pgstore"
)

// Slotted is implemented by contenders that read what a replication slot keeps.
type Slotted interface {
	// PerTransaction is how many messages commit together.
	PerTransaction() int
	// MakeSlot makes the slot, so that what commits later waits in it. It goes when
	// the run ends.
	MakeSlot(ctx context.Context, db *pgxpool.Pool) error
}

// Backlog is messages in Postrider's tables that have come in many transactions.
type Backlog struct {
	// Rows is how many messages commit together.
	Rows int
}

// PerTransaction is Rows.
func (b Backlog) PerTransaction() int { return b.Rows }

// Setup makes Postrider's tables.
func (Backlog) Setup(ctx context.Context, db *pgxpool.Pool) error { return Postrider{}.Setup(ctx, db) }

// Reset makes the tables anew.
func (Backlog) Reset(ctx context.Context, db *pgxpool.Pool) error { return Postrider{}.Reset(ctx, db) }

// commitSQL inserts those messages of the source whose keys are the part-th of so
// many parts, in their order. It runs within the server, where the commits wait
// for nobody.
const commitSQL = `DO $$
DECLARE
	m record;
	done bigint := 0;
BEGIN
	FOR m IN SELECT *, postrider.shard_of(key) AS shard FROM bench_source WHERE (hashtext(key) & 2147483647) %% %[3]d = %[2]d ORDER BY n LOOP
		CASE m.shard
%[4]s		END CASE;
		done := done + 1;
		IF done %% %[1]d = 0 THEN
			COMMIT;
		END IF;
	END LOOP;
END $$`

// Commit copies the source into the shards' logs, rows messages in a transaction:
// those whose keys are the part-th of so many parts. The commits do not wait for
// the disk.
func Commit(ctx context.Context, db *pgxpool.Pool, rows, part, parts int) error {
	var inserts strings.Builder
	for shard := range pgstore.DefaultShards {
		fmt.Fprintf(&inserts, `		WHEN %d THEN
			INSERT INTO %s (id, topic, key, type, payload) VALUES (m.id, 'orders', m.key, 'order.created', convert_to(m.payload, 'UTF8'));
`, shard, pgstore.Schema("").Log(shard))
	}
	config := db.Config().ConnConfig
	config.RuntimeParams["synchronous_commit"] = "off"
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx)) //nolint:errcheck // nothing is lost
	_, err = conn.Exec(ctx, fmt.Sprintf(commitSQL, rows, part, parts, inserts.String()))
	return err
}

// PostriderSlot is this project with a stream that begins after the messages.
type PostriderSlot struct{ Backlog }

// MakeSlot lets a stream make the publication, and end. The slot ends with it.
func (PostriderSlot) MakeSlot(ctx context.Context, db *pgxpool.Pool) error {
	s, err := startStream(ctx, db, db.Config().ConnString())
	if err != nil {
		return err
	}
	s.stop()
	return nil
}

// Fill commits the source once there is a publication.
func (p PostriderSlot) Fill(ctx context.Context, db *pgxpool.Pool) error {
	if err := p.MakeSlot(ctx, db); err != nil {
		return err
	}
	return Commit(ctx, db, p.Rows, 0, 1)
}

// Open connects. The run begins with the stream, and ends when that is level with
// the relay: what it goes through counts, and if anything came twice it would
// show.
func (PostriderSlot) Open(ctx context.Context, o Options, sink *Sink) (func(context.Context) error, error) {
	db, err := connectPostrider(ctx, o.URL)
	if err != nil {
		return nil, err
	}
	s, err := newStream(db, o.URL)
	if err != nil {
		return nil, err
	}
	r, err := newRelay(poll.Config{Pool: db, Stream: s}, o, sink)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		s.start(ctx)
		relaying, stop := context.WithCancel(context.WithoutCancel(ctx))
		level := make(chan error, 1)
		go func() {
			<-ctx.Done()
			level <- s.awaitLive(relaying)
			stop()
		}()
		err := r.Run(relaying)
		stop()
		if ctx.Err() != nil { // otherwise the relay ended by itself, and says why
			err = errors.Join(err, <-level)
		}
		s.stop()
		return err
	}, nil
}
