package fleet

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newPool returns a pool of up to 4 connections. before runs before each connect.
func newPool(t *testing.T, before func() error) *Pool {
	c, err := pgxpool.ParseConfig(pgtest.Database(t))
	noError(t, err)
	c.MaxConns, c.BeforeConnect = 4, func(context.Context, *pgx.ConnConfig) error { return before() }
	model, err := pgxpool.NewWithConfig(t.Context(), c)
	noError(t, err)
	p := NewPool(model, nil)
	t.Cleanup(p.Close)
	return p
}

// A connection that is in use during a switch must not stay open afterwards.
func TestPoolKeepsNoConnectionOfTheOtherSize(t *testing.T) {
	p := newPool(t, func() error { return nil })
	p.SetIdle(func() bool { return false })
	var open []pgx.Tx
	for range 4 {
		tx, err := p.Begin(t.Context())
		noError(t, err)
		open = append(open, tx)
	}
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := p.Exec(short, "SELECT"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a fifth statement ends with %v", err)
	}
	p.SetIdle(func() bool { return true })
	for _, tx := range open {
		noError(t, tx.Commit(t.Context()))
	}
	for n, began := 0, time.Now(); n != 1; time.Sleep(10 * time.Millisecond) {
		noError(t, p.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'").Scan(&n))
		if time.Since(began) > time.Minute {
			t.Fatalf("an idle pool has %d connections", n)
		}
	}
}

func TestPoolWorksWhileLoginsAreRefused(t *testing.T) {
	var connects atomic.Int32
	refused := make(chan struct{})
	p := newPool(t, func() error {
		switch connects.Add(1) {
		case 1:
			return nil
		case 2:
			close(refused)
		}
		return errors.New("refused")
	})
	tx, err := p.Begin(t.Context())
	noError(t, err)
	p.SetIdle(func() bool { return false })
	second := make(chan error)
	go func() { _, err := p.Exec(t.Context(), "SELECT"); second <- err }()
	<-refused
	noError(t, tx.Commit(t.Context()))
	noError(t, <-second)
}

func TestLimitOfARelay(t *testing.T) {
	for name, c := range map[string]struct {
		setting, databases, applications, elsewhere int
		demand                                      Demand
		want                                        int
	}{
		"alone":                      {0, 30, 0, 0, Demand{30, 1}, 47},
		"one of two":                 {0, 15, 0, 0, Demand{30, 2}, 23},
		"an old relay has many":      {0, 15, 0, 40, Demand{30, 2}, 8},
		"an old relay has all":       {0, 15, 0, 97, Demand{30, 2}, 3},
		"the applications have many": {0, 30, 60, 0, Demand{30, 1}, 11},
		"the setting wins":           {90, 30, 60, 0, Demand{30, 1}, 89},
		"more databases than fit":    {0, 120, 0, 0, Demand{120, 1}, 47},
	} {
		b := Budget{
			of: &Budgets{Setting: c.setting, Logger: slog.Default()}, databases: c.databases, demand: c.demand, counted: time.Now(), elsewhere: c.elsewhere,
			census: Census{Max: 100, Reserved: 3, All: c.applications + c.elsewhere, Ours: c.elsewhere},
		}
		if got := b.limit(); got != c.want {
			t.Errorf("%s: %d connections, want %d", name, got, c.want)
		}
	}
}

func TestAddresses(t *testing.T) {
	const base = "postgres://relay:old@DB.example:5432/shop?sslmode=require"
	for other, want := range map[string][2]bool{ // the same server, and the same database
		"postgres://other:n%40w@DB.example:5432/shop?sslmode=require":     {true, true},
		"postgres://DB.example:5432/shop?password=new&sslmode=require":    {true, true},
		"postgres://relay:old@DB.example:5432/shop?sslmode=verify-full":   {true, false},
		"postgresql://relay@db.example/billing":                           {true, false},
		"postgres:///billing?host=db.example&port=5432":                   {true, false},
		"postgres://relay:old@DB.example:5433/shop?sslmode=require":       {false, false},
		"postgres://relay:old@DB.example:5432,two:1/shop?sslmode=require": {false, false},
	} {
		if got := [2]bool{Server(other) == Server(base), SameButLogin(base, other)}; got != want {
			t.Errorf("%s: %v, want %v", other, got, want)
		}
	}
	if SameButLogin("postgres://shop@host", "postgres://billing@host") {
		t.Error("without a name, the user names the database")
	}
}
