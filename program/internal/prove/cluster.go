package prove

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/servers/pgserver"
)

// Each transaction on a cluster writes a witness, which tells after a failover whether its commit
// is still there. The outbox has no part in that answer.
const (
	witnessTableSQL   = `CREATE TABLE {s}witness (txn text PRIMARY KEY)`
	witnessSQL        = `INSERT INTO {s}witness VALUES ($1) RETURNING current_setting('port')`
	withoutWitnessSQL = `SELECT unnest($1::text[]) EXCEPT SELECT txn FROM {s}witness ORDER BY 1`
)

// cluster is the PostgreSQL that a run starts for itself. Its URL stays the same after a failover,
// as with a proxy: new connections go to the primary of the moment.
type cluster struct {
	primary atomic.Pointer[pgserver.Server]
	pool    *pgxpool.Pool // of the producers
}

// CanStartPostgres reports whether the programs that StartPostgres needs are installed.
func CanStartPostgres() bool { return pgserver.Installed() }

// StartPostgres starts a temporary server, and creates an outbox in it as CreateSchema does. The
// server ends with Delete, or with this process. After an error nothing is left.
func StartPostgres(ctx context.Context, name string, stream bool) (*Database, error) {
	if !CanStartPostgres() { // pgserver.Start would install them
		return nil, errors.New("the programs initdb, postgres and pg_basebackup are not installed")
	}
	// A fresh cluster leaves no template behind. No fault crashes the machine, so nothing needs the disk.
	server, err := pgserver.Start(ctx, pgserver.Options{Fresh: true, Settings: map[string]string{"fsync": "off", "shared_buffers": "32MB"}})
	if err != nil {
		return nil, err
	}
	c := new(cluster)
	c.primary.Store(server)
	d, err := c.create(ctx, name, stream)
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	d.cluster, d.About = c, d.About+", on a temporary server"
	d.Delete = func(context.Context) error { return errors.Join(d.sql.Close(), c.close()) }
	return d, nil
}

func (c *cluster) create(ctx context.Context, name string, stream bool) (*Database, error) {
	address := c.primary.Load().URL("postgres")
	settings, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	settings.MaxConns = producers + 3 // the long and the huge transaction, and the run itself
	settings.ConnConfig.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addressOf(c.primary.Load()).Host)
	}
	if c.pool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), settings); err != nil {
		return nil, err
	}
	d, err := CreateSchema(ctx, c.pool, address, name, stream)
	if err != nil {
		return nil, err
	}
	return d, d.exec(ctx, witnessTableSQL)
}

func (c *cluster) close() error {
	if c.pool != nil {
		c.pool.Close()
	}
	return c.primary.Load().Close()
}

func addressOf(s *pgserver.Server) *url.URL {
	u, _ := url.Parse(s.URL("postgres")) // pgserver has built it from a url.URL
	return u
}

// tell runs statements on a server, each in a transaction of its own.
func tell(ctx context.Context, s *pgserver.Server, statements ...string) error {
	conn, err := pgx.Connect(ctx, s.URL("postgres"))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}
