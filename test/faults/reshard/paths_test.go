package reshard

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib" // driver "pgx"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// message is numbered in the order of its key. Its payload has the number.
type message struct {
	N   int64  `json:"n"`
	Key string `json:"key"`
}

func (m message) payload() string { return fmt.Sprintf(`{"n":%d}`, m.N) }

func (s *shop) message(key string) message { return message{s.numbers.Add(1), key} }

// path is a way in which an application enqueues.
type path struct {
	name string
	keys keys
	// write commits the messages, and their rows in the table written. It is safe for concurrent use.
	write func(context.Context, []message) error
}

// keys says which keys a path writes.
type keys int

const (
	anyKeys     keys = iota // also those that other paths write
	severalKeys             // the same, and several in one transaction
	ownKeys
	newKeys
	noKeys
)

// urlOfPath shows the path's name in pg_stat_activity.
func (s *shop) urlOfPath(name string) string {
	u, err := url.Parse(s.url(application))
	s.must(err)
	parameters := u.Query()
	parameters.Set("application_name", strings.ReplaceAll(name, " ", "-"))
	u.RawQuery = parameters.Encode()
	return u.String()
}

const recordSQL = `INSERT INTO written VALUES ($1, $2, $3)`

// pgxPath returns a path that calls enqueue for each message, on a connection of its own.
func (s *shop) pgxPath(name string, k keys, topic string, enqueue func(context.Context, pgx.Tx, message) error) path {
	pool := s.connect(s.urlOfPath(name))
	return path{name, k, func(ctx context.Context, messages []message) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			for _, m := range messages {
				if _, err := tx.Exec(ctx, recordSQL, m.N, topic, m.Key); err != nil {
					return err
				}
				if err := enqueue(ctx, tx, m); err != nil {
					return err
				}
			}
			return nil
		})
	}}
}

// statementPath returns a path whose statement gets the key and the payload.
func (s *shop) statementPath(name string, k keys, topic, statement string) path {
	return s.pgxPath(name, k, topic, func(ctx context.Context, tx pgx.Tx, m message) error {
		_, err := tx.Exec(ctx, statement, m.Key, m.payload())
		return err
	})
}

func (m message) forWriter() outbox.Message {
	return outbox.Message{Topic: "orders", Key: m.Key, Payload: []byte(m.payload())}
}

func (s *shop) sqlPath(name string, enqueue func(context.Context, *sql.Tx, outbox.Message) error) path {
	db, err := sql.Open("pgx", s.urlOfPath(name))
	s.must(err)
	s.t.Cleanup(func() { _ = db.Close() })
	return path{name, anyKeys, func(ctx context.Context, messages []message) error {
		return sqltx.InTx(ctx, db, func(tx *sql.Tx) error {
			for _, m := range messages {
				if _, err := tx.ExecContext(ctx, recordSQL, m.N, "orders", m.Key); err != nil {
					return err
				}
				if err := enqueue(ctx, tx, m.forWriter()); err != nil {
					return err
				}
			}
			return nil
		})
	}}
}

func (s *shop) functionPath() path {
	return s.statementPath("function", severalKeys, "orders", `SELECT postrider.enqueue_message('orders', $2::text, $1::text)`)
}

// paths returns those that need no other program.
func (s *shop) paths() []path {
	withPgx := func(ctx context.Context, tx pgx.Tx, m message) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, m.forWriter())
	}
	return []path{
		s.pgxPath("Pgx", severalKeys, "orders", withPgx),
		s.pgxPath("Pgx as on a new connection", anyKeys, "orders", func(ctx context.Context, tx pgx.Tx, m message) error {
			clear(tx.Conn().PgConn().CustomData())
			return withPgx(ctx, tx, m)
		}),
		s.sqlPath("SQL", func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
			return outbox.NewWriter(pgstore.SQL{}).Enqueue(ctx, tx, m)
		}),
		s.sqlPath("AnySQL", func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
			return outbox.NewWriter(pgstore.AnySQL{}).Enqueue(ctx, tx, m)
		}),
		s.sqlPath("DirectSQL", func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
			return outbox.NewWriter(pgstore.DirectSQL{Shards: 4}).Enqueue(ctx, tx, m)
		}),
		s.pgxPath("released Go", severalKeys, "orders", insertAsReleased),
		s.functionPath(),
		s.statementPath("function without a key", noKeys, "orders", `SELECT postrider.enqueue_text('orders', $2::text, $1::text)`),
		s.statementPath("timer", newKeys, "orders", `SELECT postrider.schedule('orders', $2::text, $1::text, '', now())`),
		s.statementPath("captured table", anyKeys, "orders",
			`INSERT INTO products VALUES ($1, ($2::text::json->>'n')::bigint) ON CONFLICT (id) DO UPDATE SET n = excluded.n`),
		s.statementPath("adopted table", ownKeys, "invoices", `INSERT INTO invoices VALUES (($2::text::json->>'n')::bigint, $1, $2::text)`),
	}
}

// These are the statements of Pgx in version 0.6.0. Its DirectSQL sends the same INSERT, and its SQL what today's does.
const (
	releasedShardsSQL = `SELECT pg_catalog.substr(t.typname::pg_catalog.text, 8, pg_catalog.length(t.typname::pg_catalog.text) - 14)::pg_catalog.int4
		FROM pg_catalog.pg_type AS t JOIN pg_catalog.pg_namespace AS n ON n.oid OPERATOR(pg_catalog.=) t.typnamespace
		WHERE n.nspname OPERATOR(pg_catalog.=) $1::pg_catalog.text AND t.typname::pg_catalog.text OPERATOR(pg_catalog.~) '^key_of_[0-9]+_shards$'`
	releasedInsertSQL = `INSERT INTO "postrider".log_%d (topic, payload, key, type, headers, content_type, not_before, expires, id)
		VALUES ($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text::"postrider".key_of_%d_shards, $4::pg_catalog.text,
			$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz, $9::pg_catalog.uuid)`
)

func insertAsReleased(ctx context.Context, tx pgx.Tx, m message) error {
	rows, _ := tx.Query(ctx, releasedShardsSQL, "postrider") // CollectExactlyOneRow returns the error
	shards, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[int])
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, fmt.Sprintf(releasedInsertSQL, stored.Shard(m.Key, shards), shards),
		"orders", []byte(m.payload()), m.Key, "", nil, "application/json", nil, nil, uuid.New())
	return err
}

// packagePaths returns the paths of the packages for Node.js and Python.
func (s *shop) packagePaths() []path {
	return []path{s.nodePath("Node.js", npm.Packed(s.t)), s.scriptPath("Python", pyclient.Python(s.t), "testdata/producer.py")}
}

func (s *shop) nodePath(name, tarball string) path {
	// Node finds the driver in the folder above.
	above := s.t.TempDir()
	s.must(os.Symlink(npm.Modules(s.t, "../../../clients/node/test"), filepath.Join(above, "node_modules")))
	dir := filepath.Join(above, "application")
	s.must(os.CopyFS(dir, os.DirFS("testdata")))
	unpacked := filepath.Join(dir, "node_modules", "postrider")
	s.must(os.MkdirAll(unpacked, 0o755))
	s.must(installer.Run(s.t.Context(), unpacked, "tar", "-xzf", tarball, "--strip-components=1"))
	return s.scriptPath(name, "node", filepath.Join(dir, "producer.mjs"))
}

// scriptPath starts a script that commits the messages of each line of its input, and then prints a line.
func (s *shop) scriptPath(name, interpreter, script string) path {
	cmd := exec.Command(interpreter, script)
	var said programs.Output
	cmd.Env, cmd.Stderr = programs.Environment(s.t, "DATABASE_URL="+s.urlOfPath(name)), &said
	input, err := cmd.StdinPipe()
	s.must(err)
	output, err := cmd.StdoutPipe()
	s.must(err)
	s.must(cmd.Start())
	s.t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	var turn sync.Mutex
	answers := bufio.NewScanner(output)
	return path{name, severalKeys, func(ctx context.Context, messages []message) error {
		turn.Lock()
		defer turn.Unlock()
		defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
		if err := json.NewEncoder(input).Encode(messages); err != nil || !answers.Scan() {
			return fmt.Errorf("the script has ended: %s", &said)
		}
		return nil
	}}
}

// releasedBinaryPath enqueues with the command send of the latest release.
func (s *shop) releasedBinaryPath() path {
	binary, env, db := programs.Released(s.t, programs.LatestRelease), programs.Environment(s.t), s.urlOfPath("released binary")
	return s.pgxPath("released binary", anyKeys, "orders", func(ctx context.Context, _ pgx.Tx, m message) error {
		send := exec.CommandContext(ctx, binary, "send", "--topic", "orders", "--key", m.Key, "--payload", m.payload(), "--db", db)
		send.Env = env
		if out, err := send.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}
