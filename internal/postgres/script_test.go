package postgres_test

import (
	"context"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
)

// Tools for migrations run a script in a transaction of their own, and write to a
// table of theirs afterwards. Some send it as one query without BEGIN, which the
// server takes for a transaction. The DBA made the schema, and the role may create none.
func TestScriptInAToolsTransaction(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(conn *pgx.Conn, script string) error{
		"BEGIN and COMMIT by the tool": func(conn *pgx.Conn, script string) error {
			return pgx.BeginFunc(t.Context(), conn, func(tx pgx.Tx) error {
				if _, err := tx.Exec(t.Context(), script, pgx.QueryExecModeSimpleProtocol); err != nil {
					return err
				}
				_, err := tx.Exec(t.Context(), `INSERT INTO tool_versions VALUES (1)`)
				return err
			})
		},
		"one query": func(conn *pgx.Conn, script string) error {
			_, err := conn.Exec(t.Context(), script+`INSERT INTO tool_versions VALUES (1)`, pgx.QueryExecModeSimpleProtocol)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			pool := open(t)
			role := pgx.Identifier{"owner_" + strings.ToLower(t.Name()[len(t.Name())-5:])}.Sanitize()
			exec(t, pool, `DROP ROLE IF EXISTS `+role+`; CREATE ROLE `+role+`; CREATE SCHEMA postrider AUTHORIZATION `+role+`; CREATE TABLE tool_versions (n int); GRANT INSERT ON tool_versions TO `+role, pgx.QueryExecModeSimpleProtocol)
			t.Cleanup(func() { atTheEnd(t, pool, `DROP OWNED BY `+role+`; DROP ROLE `+role) })
			conn, err := pool.Acquire(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Release()
			if _, err := conn.Exec(t.Context(), `SET ROLE `+role); err != nil {
				t.Fatal(err)
			}
			script, err := postgres.Script(postgres.Options{NoTransaction: true})
			if err != nil {
				t.Fatal(err)
			}
			if err := run(conn.Conn(), script); err != nil {
				t.Fatal(err)
			}
			if status, err := postgres.ReadStatus(t.Context(), conn.Conn(), ""); err != nil || len(status.Pending) > 0 {
				t.Errorf("%+v, %v", status, err)
			}
			if _, err := conn.Exec(t.Context(), `RESET ROLE`); err != nil {
				t.Error(err)
			}
		})
	}
}

// A script for tables that are there brings them up to date, and refuses others.
func TestScriptFromAVersion(t *testing.T) {
	t.Parallel()
	text, err := fs.ReadFile(postgres.Migrations, "migrations/0001_init.sql")
	if err != nil {
		t.Fatal(err)
	}
	pool := open(t)
	if _, err := postgres.MigrateWith(t.Context(), fstest.MapFS{"migrations/0001_init.sql": {Data: text}}, pool, postgres.Options{Shards: 2}); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		opts postgres.Options
		want string
	}{
		{postgres.Options{From: 2, Shards: 2}, "but this script is for version 2"},
		{postgres.Options{From: 1}, "with the right --shards"},
		{postgres.Options{From: 1, Shards: 2}, ""},
		{postgres.Options{From: 1, Shards: 2}, ""},
	} {
		script, err := postgres.Script(tc.opts)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig.Copy())
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Exec(t.Context(), script, pgx.QueryExecModeSimpleProtocol)
		_ = conn.Close(t.Context())
		if tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%+v: %v, want %q", tc.opts, err, tc.want)
		}
	}
	if status, err := postgres.ReadStatus(t.Context(), pool, ""); err != nil || len(status.Pending) > 0 || status.Shards != 2 {
		t.Errorf("%+v, %v", status, err)
	}
	if _, err := postgres.Script(postgres.Options{From: 99}); err == nil {
		t.Error("version 99 was accepted")
	}
}

// Another encoding could not take every message, so the script refuses it, as Migrate does.
func TestScriptRefusesAnotherEncoding(t *testing.T) {
	t.Parallel()
	pool := open(t)
	const name = "t_script_in_latin1"
	exec(t, pool, `DROP DATABASE IF EXISTS `+name)
	exec(t, pool, `CREATE DATABASE `+name+` ENCODING 'LATIN1' LC_COLLATE 'C' LC_CTYPE 'C' TEMPLATE template0`)
	t.Cleanup(func() { atTheEnd(t, pool, `DROP DATABASE `+name+` WITH (FORCE)`) })
	config := pool.Config().ConnConfig.Copy()
	config.Database = name
	conn, err := pgx.ConnectConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	script, err := postgres.Script(postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(t.Context(), script, pgx.QueryExecModeSimpleProtocol); err == nil || !strings.Contains(err.Error(), "encoding LATIN1, but the outbox needs UTF8") {
		t.Errorf("the script ends with %v", err)
	}
}

// atTheEnd runs statements in a test's cleanup.
func atTheEnd(t *testing.T, pool *pgxpool.Pool, sql string) {
	t.Helper()
	if _, err := pool.Exec(context.WithoutCancel(t.Context()), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
		t.Errorf("%s: %v", sql, err)
	}
}
