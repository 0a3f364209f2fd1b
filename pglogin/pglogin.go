// Package pglogin logs in to PostgreSQL with credentials that expire. The login parameter of the
// database URL selects the method:
//
//	rds-iam      Amazon RDS and Aurora, with the credentials that the AWS SDK finds
//	azure-entra  Azure Database for PostgreSQL, with the credentials that the Azure SDK finds
//	command      the output of the command in the variable POSTRIDER_PASSWORD_COMMAND
//
// Call [Configure] on your pgx configuration. An application with a fixed password does not need
// this package, which links parts of both SDKs into your program. No other PostgreSQL package
// depends on it. docs/operate/logins.md has the details.
package pglogin

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/login/tokens"
	"github.com/postrider/postrider/internal/connect/pgurl"
)

// Configure makes each connection that is opened with c, or with a copy of it, get a valid token as
// its password. It does nothing if the URL has no login parameter. Call it once, after you have set
// AfterNetConnect, LookupFunc and OnPgError, if you do. It does not fetch a token itself.
//
// For a pool, pass its ConnConfig. For database/sql, give c to stdlib.OpenDB afterwards.
//
// Tokens are renewed in the background, and nothing needs to be closed. If no token can be
// obtained, connecting fails with a *pgconn.ConnectError that says why. No error contains a token.
func Configure(c *pgx.ConnConfig) error {
	kind := c.RuntimeParams[login.Parameter]
	err := pgurl.CheckLogin(kind, &c.Config)
	var source *tokens.Source
	if err == nil && kind != "" {
		source, err = tokens.New(kind)
	}
	if err != nil {
		return fmt.Errorf("pglogin: %w", err)
	}
	delete(c.RuntimeParams, login.Parameter) // the server would take it for a setting
	if source != nil {
		install(&c.Config, kind, source)
	}
	return nil
}

// install sets the password right before the login. A pool's BeforeConnect would be too early if a
// host does not answer, and connections outside of the pool would not call it.
func install(c *pgconn.Config, kind string, source *tokens.Source) {
	password := func(ctx context.Context, c *pgconn.Config) (string, error) {
		port := strconv.Itoa(int(c.Port))
		env := []string{"PGHOST=" + c.Host, "PGPORT=" + port, "PGUSER=" + c.User, "PGDATABASE=" + c.Database}
		return source.Password(ctx, tokens.Account{Host: c.Host, Port: port, User: c.User, Env: env})
	}
	onError := c.OnPgError
	c.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if strings.HasPrefix(err.Code, "28") { // the class of refused logins
			source.Refused()
		}
		return onError == nil || onError(conn, err)
	}
	first, lookUp, next := c.Copy(), c.LookupFunc, c.AfterNetConnect
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		// connect_timeout does not run yet, so a slow first request has time. The login reports errors.
		_, _ = password(ctx, first)
		return lookUp(ctx, host)
	}
	c.AfterNetConnect = func(ctx context.Context, c *pgconn.Config, conn net.Conn) (_ net.Conn, err error) {
		if err = pgurl.CheckLogin(kind, c); err == nil { // hosts and TLS may have changed
			c.Password, err = password(ctx, c)
		}
		if err != nil || next == nil {
			return conn, err // pgconn closes conn after an error
		}
		return next(ctx, c, conn)
	}
}
