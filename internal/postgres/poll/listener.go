package poll

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgwake"
)

const (
	// listenAgainAfter is the pause after a listener that has heard nothing, as behind a pooler.
	listenAgainAfter = time.Minute
	// abandonedAfter is how long a listener outlives the last poll.
	abandonedAfter = 1500 * time.Millisecond
	// unusedAfter is how long it outlives the last silence. Under load its connection is of no use.
	unusedAfter = 5 * time.Second
)

// lendingPool is a pool from which a listener can take a connection.
type lendingPool interface {
	postgres.DB
	Acquire(context.Context) (*pgxpool.Conn, error)
	Stat() *pgxpool.Stat
}

// listener waits for notifications on a connection of its own. It ends after any failure. The watch then polls as it
// does without one.
type listener struct {
	pool     lendingPool
	schema   postgres.Schema
	ctx      context.Context // ends with the listener
	stop     context.CancelFunc
	watchdog *time.Timer // see abandonedAfter
	beganAt  time.Time
	changed  func() // is called after a notification, and at the end

	lastSilent time.Time // the last poll in a silence; watch.mu guards it

	mu         sync.Mutex
	listening  bool
	testSentAt time.Time // when the latest test notification was sent
	heardAt    time.Time // when the latest notification came, whoever had sent it
}

func startListener(pool lendingPool, schema postgres.Schema, changed func()) *listener {
	l := &listener{pool: pool, schema: schema, beganAt: time.Now(), lastSilent: time.Now(), changed: changed}
	l.ctx, l.stop = context.WithCancel(context.Background())
	l.watchdog = time.AfterFunc(abandonedAfter, l.stop)
	go func() {
		_ = l.run() // doctor explains an obstacle, and the polls report a failure of the database
		l.stop()
		changed()
	}()
	return l
}

func (l *listener) run() error {
	ctx, cancel := context.WithTimeout(l.ctx, pgwake.TestTimeout)
	defer cancel()
	// postgres.Watchful lets only a handler's connection be silent.
	pooled, err := l.pool.Acquire(contract.WithHandler(ctx))
	if err != nil {
		return err
	}
	defer pooled.Release()
	conn := pooled.Conn()
	if obstacle, err := pgwake.Find(ctx, conn, l.schema); err != nil || obstacle != pgwake.None {
		return err
	}
	if _, limited := l.pool.(postgres.LimitedPool); !limited {
		pooled.Hijack() // the application and its handlers may need all of the pool
	}
	defer conn.Close(l.ctx) //nolint:errcheck // the session must not be used again
	for {
		if err := l.listen(conn); err != nil {
			return err
		}
	}
}

// listen renews the subscription, and receives notifications until the next renewal is due.
func (l *listener) listen(conn *pgx.Conn) error {
	subscribing, cancel := context.WithTimeout(l.ctx, pgwake.TestTimeout)
	defer cancel()
	if err := pgwake.Listen(subscribing, conn); err != nil {
		return err
	}
	l.mu.Lock()
	l.listening = true
	l.mu.Unlock()
	waiting, cancel := context.WithTimeout(l.ctx, pgwake.TestEvery)
	defer cancel()
	for {
		err := pgwake.Await(waiting, conn, l.schema)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil
		}
		if err != nil {
			return err
		}
		l.mu.Lock()
		l.heardAt = time.Now()
		l.mu.Unlock()
		l.changed()
	}
}

func (l *listener) ended() bool { return l.ctx.Err() != nil }

// mayRestart reports whether another listener should follow this one, which has ended.
func (l *listener) mayRestart() bool {
	return !l.lastHeard().IsZero() || time.Since(l.beganAt) > listenAgainAfter
}

func (l *listener) lastHeard() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heardAt
}

// works reports whether the latest test notification has arrived.
func (l *listener) works() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.ended() && l.heardAt.After(l.testSentAt)
}

// notePoll keeps the listener running while there are polls and silences.
func (l *listener) notePoll(now time.Time, isSilent bool) {
	l.watchdog.Reset(abandonedAfter)
	if isSilent {
		l.lastSilent = now
	} else if now.Sub(l.lastSilent) > unusedAfter {
		l.stop()
	}
}

// arm makes the next commit notify: once after the last message, and again if nothing was heard for a while. That
// also tests the listener, because the test notification comes from another connection. It reports whether the
// listener is ready.
func (l *listener) arm(lastMessage, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.listening:
	case l.testSentAt.After(l.heardAt):
		if now.Sub(l.testSentAt) > pgwake.TestTimeout {
			l.stop()
		}
	case !l.testSentAt.After(lastMessage) || now.Sub(l.heardAt) > pgwake.TestEvery:
		l.testSentAt = now
		go pgwake.Arm(l.ctx, l.pool, l.schema) //nolint:errcheck // the test notification then does not arrive
	}
	return l.listening
}
