package pgdb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/login/tokens"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/pglogin"
)

// troubles are the ways in which a token service fails.
var troubles = map[string]func(context.Context) error{
	"down":   func(context.Context) error { return errors.New("down") },
	"frozen": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	"slow":   func(context.Context) error { time.Sleep(4 * time.Second); return nil },
}

// service issues tokens that are the time of their issue. It has its trouble between from and to.
func service(life time.Duration, trouble func(context.Context) error, from, to time.Duration, asked *atomic.Int32) *login.Cache[time.Time] {
	start := time.Now()
	return login.NewCache(func(ctx context.Context) (issued, expires time.Time, err error) {
		asked.Add(1)
		if since := time.Since(start); since >= from && since < to {
			err = trouble(ctx)
		}
		if life > 0 {
			expires = time.Now().Add(life)
		}
		return time.Now(), expires, err
	})
}

func TestTokensAreRenewedBeforeTheyExpire(t *testing.T) {
	for name, trouble := range troubles {
		for _, life := range []time.Duration{8 * time.Second, time.Hour} {
			t.Run(fmt.Sprint(name, " ", life), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var asked atomic.Int32
					tokens := service(life, trouble, life/4, life*7/10, &asked)
					_, _ = tokens.Get(t.Context())
					for _, pause := range []time.Duration{life / 50, 3 * life} { // busy, then nearly idle
						for end := time.Now().Add(4 * life); time.Now().Before(end); time.Sleep(pause) {
							began := time.Now()
							issued, err := tokens.Get(t.Context())
							if err != nil || time.Since(began) > 0 || time.Since(issued) >= life {
								t.Fatalf("after %v, a token that is %v old: %v", time.Since(began), time.Since(issued), err)
							}
						}
					}
					if n := asked.Load(); n > 50 {
						t.Errorf("%d requests in ten lifetimes", n)
					}
				})
			})
		}
	}
}

// lines is a log that a test can read while it is written.
type lines chan string

func (l lines) Write(p []byte) (int, error) { l <- string(p); return len(p), nil }

func TestAFailedRenewalIsLoggedBeforeTheTokenExpires(t *testing.T) {
	for _, name := range []string{"down", "frozen"} {
		synctest.Test(t, func(t *testing.T) {
			log := make(lines, 100)
			defer login.LogTo(slog.New(slog.NewTextHandler(log, nil)))()
			tokens := service(time.Hour, troubles[name], time.Second, 35*time.Minute, new(atomic.Int32))
			_, _ = tokens.Get(t.Context())
			time.Sleep(50 * time.Minute)
			_, _ = tokens.Get(t.Context()) // renewals end when it is garbage
			var said string
			for len(log) > 0 {
				said += <-log
			}
			if n := strings.Count(said, "WARN"); n < 1 || n > 6 || !strings.Contains(said, " expires=") ||
				strings.Count(said, "renewed again") != 1 || !strings.HasSuffix(said, "renewed again\"\n") {
				t.Errorf("%s for five minutes:\n%s", name, said)
			}
		})
	}
}

func TestNoTokenAfterItHasExpired(t *testing.T) {
	for _, name := range []string{"down", "frozen"} {
		synctest.Test(t, func(t *testing.T) {
			var asked atomic.Int32
			tokens := service(time.Minute, troubles[name], time.Second, time.Hour, &asked)
			_, _ = tokens.Get(t.Context())
			time.Sleep(10 * time.Minute)
			before := asked.Load()
			var connections sync.WaitGroup
			for range 20 {
				connections.Go(func() {
					if _, err := tokens.Get(t.Context()); !netconn.IsSetting(err) {
						t.Errorf("%s: %v", name, err)
					}
				})
			}
			connections.Wait()
			if n := asked.Load() - before; n != 1 {
				t.Errorf("%s: %d requests for connections that open together", name, n)
			}
			time.Sleep(time.Hour)
			if issued, err := tokens.Get(t.Context()); err != nil || time.Since(issued) > 0 {
				t.Errorf("%s: the service is back, but: %v", name, err)
			}
		})
	}
}

// A password without a lifetime is new for each connection, unless that takes too long.
func TestPasswordsWithoutALifetime(t *testing.T) {
	for name, trouble := range troubles {
		synctest.Test(t, func(t *testing.T) {
			var asked atomic.Int32
			passwords := service(0, trouble, 10*time.Second, time.Minute, &asked)
			for second := range 80 {
				began := time.Now()
				issued, err := passwords.Get(t.Context())
				if healthy := second < 10 || second >= 70; err != nil || time.Since(began) > 3*time.Second || healthy && issued.Before(began) {
					t.Fatalf("%s, connection %d: after %v, a password that is %v old: %v", name, second, time.Since(began), time.Since(issued), err)
				}
				time.Sleep(time.Second)
			}
			time.Sleep(time.Minute) // frozen requests end
		})
	}
}

func TestErrorsOfLibrariesShowNoToken(t *testing.T) {
	for _, quoted := range []string{`{"access_token": "s3cret`, "<Credentials>\ns3cret", "eyJhbGc.s3cret.x", strings.Repeat("s3cret", 9)} {
		_, err := login.NewCache(func(context.Context) (string, time.Time, error) {
			return "", time.Time{}, errors.New("cannot read " + quoted)
		}).Get(t.Context())
		if err == nil || !strings.Contains(err.Error(), "cannot read") || strings.Contains(err.Error(), "s3cret") {
			t.Error(err)
		}
	}
}

// A consumer with database/sql logs in with the output of a command.
// commandURL returns the URL of a new database. Its password is in the variable THE_PASSWORD.
func commandURL(t *testing.T) *url.URL {
	at, err := url.Parse(pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	password, _ := at.User.Password()
	t.Setenv("THE_PASSWORD", password)
	t.Setenv("THE_DATABASE", at.Path[1:])
	query := at.Query()
	query.Set("login", "command")
	at.User, at.RawQuery = url.User(at.User.Username()), query.Encode()
	return at
}

func TestARevokedPasswordIsReplacedBeforeItExpires(t *testing.T) {
	c, err := pgx.ParseConfig(commandURL(t).String())
	t.Setenv("POSTRIDER_PASSWORD_COMMAND", `sh -c 'echo "${REVOKED:-$THE_PASSWORD}"; echo 2100-01-01T00:00:00Z'`)
	if err != nil || pglogin.Configure(c) != nil {
		t.Fatal("the URL is refused: ", err)
	}
	db := stdlib.OpenDB(*c)
	defer db.Close()
	t.Setenv("REVOKED", "old")
	if err := db.PingContext(t.Context()); !strings.Contains(fmt.Sprint(err), "28P01") {
		t.Fatal("the revoked password is not refused: ", err)
	}
	t.Setenv("REVOKED", "")
	for end := time.Now().Add(time.Minute); db.PingContext(t.Context()) != nil; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the command was not asked again")
		}
	}
}

func TestPasswordCommand(t *testing.T) {
	at := commandURL(t)
	for command, want := range map[string]string{
		`printenv THE_PASSWORD`: "",
		`sh -c 'test "$PGDATABASE" = "$THE_DATABASE" && printf "%s\r\n" "$THE_PASSWORD"'`: "",
		`printenv THE_PASSWORD ; true`:                 "exit status 1", // there is no shell
		`sh -c "echo s3cret; echo s3cret >&2; exit 7"`: "exit status 7",
		`printf "s3cret\ns3cret"`:                      "must print one line",
		`printf "s3cret\n2001-01-01T00:00:00Z"`:        "already expired",
		`true`:                                         "has printed nothing",
		`yes s3cret`:                                   "has failed",
		`s3cret`:                                       "cannot start",
		`echo "s3cret`:                                 "closing quotation mark",
	} {
		t.Setenv("POSTRIDER_PASSWORD_COMMAND", command)
		c, err := pgx.ParseConfig(at.String())
		if err != nil {
			t.Fatal(err)
		}
		if err = pglogin.Configure(c); err == nil {
			db := stdlib.OpenDB(*c)
			err = errors.Join(db.PingContext(t.Context()), db.Close())
		}
		if said := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(said, want) || strings.Contains(said, "s3cret") {
			t.Errorf("%s: %v, want %q", command, err, want)
		}
	}
}

func TestRDSAdviceLocksNobodyOut(t *testing.T) {
	const grant = "GRANT rds_iam TO relay;"
	direct := tokens.RDSAdvice("shop.abc.eu-west-1.rds.amazonaws.com", "relay", grant)
	if before, found := strings.CutSuffix(direct, grant); !found || !strings.Contains(before, "ends password authentication") {
		t.Errorf("no warning before the grant: %s", direct)
	}
	if proxy := tokens.RDSAdvice("shop.proxy-abc.eu-west-1.rds.amazonaws.com", "relay", grant); strings.Contains(proxy, grant) {
		t.Errorf("for a proxy: %s", proxy)
	}
}

// MSAL returns a managed identity's cached token until 5 minutes before it expires.
func TestATokenThatTheSDKCachesIsRenewedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var expiry atomic.Int64
		cache := login.NewCache(func(context.Context) (token, expires time.Time, _ error) {
			if time.Until(time.Unix(expiry.Load(), 0)) < 5*time.Minute {
				expiry.Store(time.Now().Add(24 * time.Hour).Unix())
			}
			expires = time.Unix(expiry.Load(), 0)
			return expires, expires, nil
		})
		for range 3 * 24 * 60 {
			if expires, err := cache.Get(t.Context()); err != nil || time.Until(expires) < 2*time.Minute {
				t.Fatalf("the token expires in %v: %v", time.Until(expires), err)
			}
			time.Sleep(time.Minute)
		}
	})
}
