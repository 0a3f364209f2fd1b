package cli

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/service"
)

// stalled is a pipe that nobody reads, until the channel is closed.
type stalled chan struct{}

func (s stalled) Write(b []byte) (int, error) {
	<-s
	return len(b), nil
}

func TestASingleRunEndsIfNobodyReadsItsOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipe, began, exited := make(stalled), time.Now(), -1
		p := &process{Stdout: pipe, Stderr: pipe, Exit: func(code int) { exited = code; close(pipe) }}
		run(p, []string{"relay", "--once", "--timeout", "5s"}) // it prints that the settings are missing
		if took := time.Since(began); exited != advice.ExitUnsettled || took != 6*time.Second {
			t.Errorf("exit %d after %v", exited, took)
		}
	})
}

// However a start ends, the address of health and metrics is free afterwards; and
// a start that was told to stop is no failure.
func TestAStartThatEndsFreesItsAddress(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-central-1")
	dir := t.TempDir()
	tables := "sqlite:" + filepath.Join(dir, "shop.db")
	var out bytes.Buffer
	p := &process{Stdout: &out, Stderr: &out}
	if code := run(p, []string{"migrate", "up", "--db", tables}); code != advice.ExitWell {
		t.Fatalf("migrate: exit %d: %s", code, &out)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for name, tc := range map[string]struct {
		ctx   context.Context
		db    string
		lease time.Duration
		code  int
	}{
		"no tables":              {t.Context(), "sqlite:" + filepath.Join(dir, "empty.db"), 0, advice.ExitUsage},
		"no database":            {t.Context(), "sqlite:" + dir, 0, advice.ExitConnect},
		"settings it cannot use": {t.Context(), tables, time.Nanosecond, advice.ExitUsage},
		"told to stop":           {stopped, tables, 0, advice.ExitWell},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			address := l.Addr().String()
			l.Close()
			c, err := config.Load(config.Input{Flags: map[string]string{"database": tc.db, "to": "sqs://orders", "http": address}, Database: true, Routes: true})
			if err != nil {
				t.Fatal(err)
			}
			if tc.lease > 0 {
				c.Lease = tc.lease
			}
			out.Reset()
			if code := report(p, service.Run(tc.ctx, c, service.Options{Stdout: io.Discard, Logger: slog.New(slog.DiscardHandler)})); code != tc.code {
				t.Errorf("exit %d, want %d: %s", code, tc.code, &out)
			}
			if l, err = net.Listen("tcp", address); err != nil {
				t.Fatalf("it is still taken: %v", err)
			}
			l.Close()
		})
	}
}

// A file with thousands of oddities does not fill the log.
func TestOddSettingsAreAFewLines(t *testing.T) {
	var out bytes.Buffer
	service.Warn(slog.New(slog.NewTextHandler(&out, nil)), make([]config.Problem, 2000))
	if n := bytes.Count(out.Bytes(), []byte("\n")); n > 30 || !bytes.Contains(out.Bytes(), []byte("count=1980")) {
		t.Errorf("%d lines, the last of them: %s", n, out.Bytes()[max(0, out.Len()-200):])
	}
}

// A route in Go with its own publisher need not name its destination.
func TestStdoutDoesNotTakeARouteWithAnUnnamedDestination(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{{Topic: "t.a", Type: "sent"}}, storage.Claim{Route: "own", Topics: []string{"**"}})
		o.fill([]outbox.Message{{Topic: "t.a", Key: "waiting"}})
		const relay = "relay --once --http off --to stdout: --route own"
		o.run(2, relay, "route own sends to a publisher in a Go program")
		o.run(0, relay+" --change-route", `"key":"waiting"`)
		o.run(0, relay)
	})
}
