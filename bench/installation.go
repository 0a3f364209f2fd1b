package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/mysqlserver"
	"github.com/postrider/postrider/internal/servers/pgserver"
)

// installation is a contender with its default settings. It posts each message to a webhook.
type installation struct {
	idleContender
	receiver fairReceiver
	cleanups []func()
	abort    context.CancelCauseFunc // called if the contender ends
	shared   *pgserver.Server        // nil: it has its own server, and reaches it through a meter

	// Set when the database starts.
	url    string
	commit func(contender.Message) error
	read   func(context.Context) (reading, error)

	pid       int
	delivered time.Time // when the webhook got the last message
}

// withInstallations starts the contenders, and calls use when each has handled one message. Without
// a shared server, each gets its own.
func (b *bench) withInstallations(ctx context.Context, contenders []idleContender, shared *pgserver.Server, use func(context.Context, []*installation) error) (err error) {
	var all []*installation
	ctx, abort := context.WithCancelCause(ctx)
	defer func() {
		err = errors.Join(err, context.Cause(ctx))
		abort(nil)
		var closing sync.WaitGroup
		for _, in := range all {
			closing.Go(in.close)
		}
		closing.Wait()
	}()
	var starting errgroup.Group
	starting.SetLimit(3 * runtime.NumCPU()) // much of a start is waiting
	for _, c := range contenders {
		in := &installation{idleContender: c, abort: abort}
		if c.source != "wal" { // transactions in other databases would wake a stream
			in.shared = shared
		}
		all = append(all, in)
		starting.Go(func() error {
			if err := in.start(ctx, b.options); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			_, err := in.deliver(ctx, 0)
			return err
		})
	}
	if err := starting.Wait(); err != nil {
		return err
	}
	return use(ctx, all)
}

func (in *installation) close() {
	for _, cleanup := range slices.Backward(in.cleanups) {
		cleanup()
	}
}

func (in *installation) atEnd(cleanup func()) { in.cleanups = append(in.cleanups, cleanup) }

// deliver commits the message number n, after all earlier ones. It returns the time until the webhook has it.
func (in *installation) deliver(ctx context.Context, n int) (time.Duration, error) {
	if err := in.commit(contender.NewMessage(n)); err != nil {
		return 0, fmt.Errorf("%s: %w", in.name, err)
	}
	committed := time.Now()
	if !reaches(ctx, &in.receiver.quiet, n+1, 2*patience) {
		return 0, fmt.Errorf("%s: message %d has not arrived", in.name, n)
	}
	arrived, _ := in.receiver.answered.Load(n)
	in.delivered = arrived.(time.Time)
	return max(0, in.delivered.Sub(committed)), nil
}

func (in *installation) start(ctx context.Context, o options) (err error) {
	if err := in.receiver.listen(); err != nil {
		return err
	}
	in.atEnd(in.receiver.close)
	if in.queue == nil {
		err = in.startMySQL(ctx)
	} else {
		err = in.startPostgres(ctx, o)
	}
	if err != nil {
		return err
	}
	if in.routes > 0 {
		return in.startRelay(ctx)
	}
	return in.startProcess(ctx, in.command...)
}

// createDatabase returns the URL of an empty database, on the shared server if there is one.
func (in *installation) createDatabase(ctx context.Context, o options) (string, error) {
	if in.shared == nil {
		server, _, err := o.startServer(ctx, nil)
		if err != nil {
			return "", err
		}
		in.atEnd(func() { _ = server.Close() })
		return server.URL("postgres"), nil
	}
	admin, err := pgx.Connect(ctx, in.shared.URL("postgres"))
	if err != nil {
		return "", err
	}
	defer admin.Close(ctx)
	name := "bench_" + strings.ToLower(rand.Text())
	_, err = admin.Exec(ctx, "CREATE DATABASE "+name+" TEMPLATE template0")
	return in.shared.URL(name), err
}

func (in *installation) startPostgres(ctx context.Context, o options) (err error) {
	if in.url, err = in.createDatabase(ctx, o); err != nil {
		return err
	}
	db, err := pgxpool.New(ctx, in.url)
	if err != nil {
		return err
	}
	in.atEnd(db.Close)
	insert, err := in.queue.Insert(ctx, db)
	if err = errors.Join(err, in.queue.Setup(ctx, db)); err != nil {
		return err
	}
	in.commit = func(m contender.Message) error {
		return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return insert(ctx, tx, m) })
	}

	if in.shared != nil {
		return nil
	}
	address, err := url.Parse(in.url)
	if err != nil {
		return err
	}
	m := &meter{server: address.Host, backends: map[int]time.Duration{}}
	if m.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return err
	}
	var serving sync.WaitGroup
	serving.Go(m.serve)
	in.atEnd(func() {
		_ = m.listener.Close()
		serving.Wait()
	})
	address.Host = m.listener.Addr().String()
	in.url, in.read = address.String(), m.read
	return nil
}

func (in *installation) startMySQL(ctx context.Context) error {
	server, err := mysqlserver.New(ctx, mysqlserver.MySQL8, append(slices.Clone(mysqlFlags), "--performance-schema=ON")...)
	if err != nil {
		return err
	}
	in.atEnd(func() { _ = server.Close() })
	config, err := server.CreateDatabase(ctx)
	if err != nil {
		return err
	}
	db, err := sql.Open("mysql", config.FormatDSN())
	if err != nil {
		return err
	}
	in.atEnd(func() { _ = db.Close() })
	in.url = fmt.Sprintf("mysql://%s@%s/%s", config.User, config.Addr, config.DBName)
	in.read = func(ctx context.Context) (reading, error) { return readMySQL(ctx, db, server.Pid()) }
	in.commit = func(m contender.Message) error {
		return contender.InTx(ctx, db, sql.LevelDefault, func(tx *sql.Tx) error {
			return contender.MySQLPostrider.Enqueue(ctx, tx, []contender.Message{m})
		})
	}
	return contender.MySQLPostrider.Setup(ctx, db)
}

func (in *installation) startRelay(ctx context.Context) error {
	folder, err := os.MkdirTemp("", "bench-idle-")
	if err != nil {
		return err
	}
	in.atEnd(func() { _ = os.RemoveAll(folder) })
	configFile, secretFile := filepath.Join(folder, "postrider.yaml"), filepath.Join(folder, "hook.key")
	config := fmt.Sprintf("database: %q\nhttp: \"off\"\nlog_level: warn\nsource: %s\nroutes:\n", in.url, in.source)
	for n := range in.routes {
		config += fmt.Sprintf("  - {name: hook%d, topics: [orders], to: \"%s/%[1]d#allow=127.0.0.1&secret_file=%[3]s\"}\n", n, in.receiver.server.URL, secretFile)
	}
	if err := errors.Join(os.WriteFile(secretFile, []byte(webhookSecret), 0o600), os.WriteFile(configFile, []byte(config), 0o600)); err != nil {
		return err
	}
	return in.startProcess(ctx, in.program, "relay", "--config", configFile)
}

// startProcess runs the command until ctx ends.
func (in *installation) startProcess(ctx context.Context, command ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+in.url, "WEBHOOK="+in.receiver.server.URL, "BINARY="+in.program)
	cmd.Dir, cmd.Stderr = in.dir, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = stopPatience
	if err := cmd.Start(); err != nil {
		return err
	}
	in.pid = cmd.Process.Pid
	var running sync.WaitGroup
	running.Go(func() { in.abort(fmt.Errorf("%s has ended (%v)", in.name, cmd.Wait())) })
	in.atEnd(running.Wait)
	return nil
}
