// Package compat holds this version to what the released ones promised. Programs, commands,
// settings, SQL and stored messages of the commits 3ffaded and d9bedd8 must go on working.
package compat

import (
	"bytes"
	"compress/gzip"
	"context"
	"database/sql"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// The released versions. Each has a folder in testdata.
const first, second = "3ffaded", "d9bedd8"

// eachReleased runs a test with each kind of database of each released version.
func eachReleased(t *testing.T, test func(t *testing.T, version, kind string)) {
	t.Parallel()
	for _, version := range []string{first, second} {
		for _, kind := range []string{"postgres", "sqlite"} {
			t.Run(version+"/"+kind, func(t *testing.T) {
				t.Parallel()
				test(t, version, kind)
			})
		}
	}
}

// succeed runs postrider on a database, and returns its output. The exit code must be 0.
func succeed(t *testing.T, db string, args ...string) string {
	t.Helper()
	code, stdout, stderr := programs.Run(t, programs.Environment(t), programs.Postrider, append(args, "--db", db)...)
	if code != 0 {
		t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
	}
	return stdout
}

// connect opens a database of either kind until the test ends.
func connect(t *testing.T, db string) *sql.DB {
	t.Helper()
	driver := "pgx"
	if path, ok := strings.CutPrefix(db, "sqlite:"); ok {
		driver, db = "sqlite", path
	}
	handle, err := sql.Open(driver, db)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = handle.Close() })
	return handle
}

// released returns the URL of a database that a released version wrote.
func released(t *testing.T, version, kind string) string {
	t.Helper()
	if kind == "sqlite" {
		data, err := os.ReadFile("testdata/" + version + "/sqlite.db.gz")
		if err != nil {
			t.Fatal(err)
		}
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		if data, err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "shop.db")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return "sqlite:" + path
	}
	url := pgtest.Database(t)
	dump, err := os.ReadFile("testdata/" + version + "/postgres.sql")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(t.Context()))
	if _, err := conn.Exec(t.Context(), string(dump), pgx.QueryExecModeSimpleProtocol); err != nil {
		t.Fatal(err)
	}
	return url
}
