package capture_test

import (
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// backfillFixture is a database with Postrider's tables.
type backfillFixture struct {
	*testing.T
	url  string
	pool *pgxpool.Pool
	env  []string
}

// emptyBackfillFixture has one shard, and no table of the application.
func emptyBackfillFixture(t *testing.T) *backfillFixture {
	t.Helper()
	url := pgtemplate.Migrated(t, pgstore.Options{Shards: 1})
	f := &backfillFixture{T: t, url: url, env: programs.Environment(t, "POSTRIDER_DB="+url, "POSTRIDER_HTTP=off")}
	f.pool = f.connect(url)
	return f
}

// capturedItems has 40 rows, which is more than the first page, and no message yet.
const capturedItems = `CREATE TABLE items (id int PRIMARY KEY, name text, note text);
	INSERT INTO items SELECT n, 'item ' || n FROM generate_series(1, 40) AS n;
	SELECT postrider.capture('items', 'items', '{name}')`

// newBackfillFixture has one shard, and the table items.
func newBackfillFixture(t *testing.T) *backfillFixture {
	t.Helper()
	f := emptyBackfillFixture(t)
	f.exec(capturedItems)
	return f
}

func (f *backfillFixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *backfillFixture) connect(url string) *pgxpool.Pool {
	f.Helper()
	config, err := pgxpool.ParseConfig(url)
	f.check(err)
	config.MaxConns = 10
	pool, err := pgxpool.NewWithConfig(f.Context(), config)
	f.check(err)
	f.Cleanup(pool.Close)
	return pool
}

func (f *backfillFixture) exec(sql string) {
	f.Helper()
	if _, err := f.pool.Exec(f.Context(), sql); err != nil {
		f.Fatalf("%s: %v", sql, err)
	}
}

// setDefault changes a setting for new sessions.
func (f *backfillFixture) setDefault(setting string) {
	f.Helper()
	f.exec(`ALTER DATABASE ` + f.value(`quote_ident(current_database())`) + ` SET ` + setting)
}

func (f *backfillFixture) value(sql string) (text string) {
	f.Helper()
	if err := f.pool.QueryRow(f.Context(), "SELECT coalesce(("+sql+")::text, '')").Scan(&text); err != nil {
		f.Fatalf("%s: %v", sql, err)
	}
	return text
}

func (f *backfillFixture) expect(sql, want string) {
	f.Helper()
	if got := f.value(sql); got != want {
		f.Fatalf("%s: got %q, want %q", sql, got, want)
	}
}

func (f *backfillFixture) await(condition string) {
	f.Helper()
	programs.Eventually(f, condition, nil, func() error { return programs.Unless(f.value(condition) == "true", "not yet") })
}

// snapshots checks the number of snapshots and of their keys, written as "40 of 40".
func (f *backfillFixture) snapshots(want string) {
	f.Helper()
	f.expect(`SELECT count(*) || ' of ' || count(DISTINCT key) FROM postrider.log_0 WHERE type = 'snapshot'`, want)
}

// hold runs a statement in a transaction that stays open.
func (f *backfillFixture) hold(sql string) pgx.Tx {
	f.Helper()
	tx, err := f.pool.Begin(f.Context())
	f.check(err)
	f.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(f.Context())) })
	_, err = tx.Exec(f.Context(), sql)
	f.check(err)
	return tx
}

// backfill runs the command, which must end with the code and say the text.
func (f *backfillFixture) backfill(code int, says string, args ...string) string {
	f.Helper()
	got, stdout, stderr := programs.Run(f, f.env, programs.Postrider, append([]string{"backfill"}, args...)...)
	if got != code || !strings.Contains(stdout+stderr, says) {
		f.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", args, got, code, says, stdout, stderr)
	}
	return stdout + stderr
}

type backfillJSON struct {
	Rows, Sent int
	SentBefore int `json:"sent_before"`
	Routes     []struct{ Name string }
	Warnings   []string
}

func (f *backfillFixture) backfillJSON(args ...string) (result backfillJSON) {
	f.Helper()
	code, stdout, stderr := programs.Run(f, f.env, programs.Postrider, append([]string{"backfill", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(stdout), &result); err != nil || code != 0 {
		f.Fatalf("%q: exit code %d, %v:\n%s%s", args, code, err, stdout, stderr)
	}
	return result
}

// runningBackfill is a process that may end by itself.
type runningBackfill struct {
	*backfillFixture
	cmd    *exec.Cmd
	output programs.Output
	ended  chan struct{}
}

func (f *backfillFixture) startBackfill(args ...string) *runningBackfill {
	f.Helper()
	b := &runningBackfill{backfillFixture: f, ended: make(chan struct{})}
	b.cmd = exec.Command(programs.Path(programs.Postrider), append([]string{"backfill", "--yes"}, args...)...)
	b.cmd.Dir, b.cmd.Env, b.cmd.Stdout, b.cmd.Stderr = f.TempDir(), f.env, &b.output, &b.output
	f.check(b.cmd.Start())
	go func() {
		defer close(b.ended)
		_ = b.cmd.Wait() // the exit code tells
	}()
	f.Cleanup(b.kill)
	return b
}

func (b *runningBackfill) kill() {
	_ = b.cmd.Process.Kill() // it may have ended
	<-b.ended
}

func (b *runningBackfill) hasEnded() bool {
	select {
	case <-b.ended:
		return true
	default:
		return false
	}
}

func (b *runningBackfill) says(text string) {
	b.Helper()
	programs.Eventually(b, "the backfill says "+text, &b.output.News, func() error {
		return programs.Unless(strings.Contains(b.output.String(), text), "it says %s", b.output.String())
	})
}

func (b *runningBackfill) ends(code int, text string) {
	b.Helper()
	programs.Eventually(b, "the backfill ends", nil, func() error { return programs.Unless(b.hasEnded(), "it says %s", b.output.String()) })
	if got := b.cmd.ProcessState.ExitCode(); got != code || !strings.Contains(b.output.String(), text) {
		b.Fatalf("exit code %d, want %d and %q:\n%s", got, code, text, b.output.String())
	}
}
