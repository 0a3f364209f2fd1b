// Package compat holds this version to what the released ones promised. Programs, commands,
// settings, SQL and stored messages of the commits 3ffaded, d9bedd8 and bc988bd0 must go on working.
package compat

import (
	"bytes"
	"compress/gzip"
	"context"
	"database/sql"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/mysqlurl"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// The released versions. Each has a folder in testdata.
const first, second, third = "3ffaded", "d9bedd8", "bc988bd0"

var versions = []string{first, second, third}

// schemaVersions has the last migration of each released version, for the databases that it supports.
var schemaVersions = map[string]map[string]int{
	first:  {"postgres": 1, "sqlite": 1},
	second: {"postgres": 5, "sqlite": 4},
	third:  {"postgres": 10, "sqlite": 7, "mysql": 1},
}

// dialect returns "mysql" for each mysqltest.Flavor, and other kinds of database unchanged.
func dialect(kind string) string {
	if kind == "postgres" || kind == "sqlite" {
		return kind
	}
	return "mysql"
}

// eachReleased runs a test with each kind of database of each released version. The kind is
// "postgres", "sqlite" or a mysqltest.Flavor.
func eachReleased(t *testing.T, test func(t *testing.T, version, kind string)) {
	eachSince(t, first, test, "postgres", "sqlite", "mysql")
}

// eachSince is eachReleased for some dialects, and without the versions before oldest.
func eachSince(t *testing.T, oldest string, test func(t *testing.T, version, kind string), dialects ...string) {
	t.Parallel()
	for _, version := range versions[slices.Index(versions, oldest):] {
		for _, name := range dialects {
			if schemaVersions[version][name] == 0 {
				continue
			}
			t.Run(version+"/"+name, func(t *testing.T) {
				t.Parallel()
				if name == "mysql" {
					mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) { test(t, version, string(f)) })
				} else {
					test(t, version, name)
				}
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

// connect opens a database of any kind until the test ends.
func connect(t *testing.T, db string) *sql.DB {
	t.Helper()
	if mysqlurl.Is(db) {
		config := mysqlConfig(t, db)
		config.MultiStatements = true
		return mysqltest.Open(t, config)
	}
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
		path := filepath.Join(t.TempDir(), "shop.db")
		if err := os.WriteFile(path, gunzip(t, version+"/sqlite.db.gz"), 0o600); err != nil {
			t.Fatal(err)
		}
		return "sqlite:" + path
	}
	if dialect(kind) == "mysql" {
		return releasedMySQL(t, version, mysqltest.Flavor(kind))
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

// gunzip returns the content of a compressed file in testdata.
func gunzip(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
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
	return data
}
