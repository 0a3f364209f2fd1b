package mysql

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/login/tokens"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Numbers of the server's errors.
const (
	codeFull             = 1040
	codeDatabaseDenied   = 1044
	codeWrongLogin       = 1045
	codeNoDatabase       = 1049
	codeDuplicate        = 1062
	codeTableDenied      = 1142
	codeColumnDenied     = 1143
	codeNoTable          = 1146
	codeUserFull         = 1203
	codeLockTimeout      = 1205
	codeUserLimit        = 1226
	codeReadOnly         = 1290
	codeNoPlugin         = 1524
	codeNeedsTLS         = 3159
	codeReadOnlyDatabase = 3989
)

// codeOf returns the number of a server's error, or 0.
func codeOf(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

// Classify says what an error of MySQL means.
func Classify(err error) database.Fault {
	switch code := codeOf(err); {
	case errors.Is(err, mysqlstore.ErrNoTables), code == codeNoTable:
		return database.NoTables
	case errors.Is(err, mysqlstore.ErrNewer):
		return database.TooNew
	case code == codeDatabaseDenied, code == codeTableDenied, code == codeColumnDenied:
		return database.Denied
	case errors.Is(err, mysqlstore.ErrReadOnly), code == codeReadOnly, code == codeReadOnlyDatabase:
		return database.ReadOnly
	case errors.Is(err, mysql.ErrInvalidConn), code == codeWrongLogin, isFull(err):
		return database.Unreachable
	}
	return 0
}

func isFull(err error) bool {
	code := codeOf(err)
	return code == codeFull || code == codeUserFull || code == codeUserLimit
}

func (s *server) Explain(ctx context.Context, err error) error {
	switch _, explained := errors.AsType[*advice.Failure](err); {
	case explained:
	case Classify(err) == database.Denied:
		return &advice.Failure{Code: advice.ExitFinding, Err: err,
			Next: "connect as a user with the role postrider_operator to act, or postrider_viewer to look: see docs/operate/mysql.md"}
	case codeOf(err) == codeNoTable:
		if v, unread := mysqlstore.Status(ctx, s.pool); unread == nil {
			if dropped := mysqlstore.CheckTables(ctx, s.pool, v); dropped != nil {
				return &advice.Failure{Code: advice.ExitFinding, Err: dropped}
			}
		}
	case codeOf(err) == codeLockTimeout:
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: "another session holds a lock on the tables. Find it, in SQL: SHOW FULL PROCESSLIST;"}
	}
	return err
}

// unlikeSecrets rewrites an account's name. After a URL, config.Redact would hide all text up to its @.
var unlikeSecrets = strings.NewReplacer("'@'", "' from '")

// CannotConnect returns the failure for an error of a connect.
func CannotConnect(c *config.Config, err error) error {
	reason := unlikeSecrets.Replace(err.Error())
	_, noToken := errors.AsType[*netconn.NoPassword](err)
	switch {
	case noToken:
	case errors.Is(err, context.DeadlineExceeded):
		reason = "no MySQL server has answered in time"
	case errors.Is(err, mysql.ErrInvalidConn), errors.Is(err, driver.ErrBadConn):
		reason = "the connection was closed"
	}
	failure := &advice.Failure{Code: advice.ExitConnect, Err: fmt.Errorf("cannot connect to the database %s: %s", c.Database, reason)}
	if u, unread := mysqlurl.Read(c.Database.URL.Reveal()); unread == nil {
		failure.Next = connectAdvice(c.Database.URL.Reveal(), u, err)
	}
	return failure
}

// connectAdvice returns what to do after a connect has failed.
func connectAdvice(text string, u mysqlurl.URL, err error) string {
	_, noToken := errors.AsType[*netconn.NoPassword](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch code := codeOf(err); {
	case noToken:
		return tokens.IfMissing[u.Login]
	case code == codeWrongLogin:
		return loginAdvice(u)
	case code == codeNoPlugin: // MySQL also says so for some users that do not exist
		return "check that the user exists, and that the server has the plugin with which it logs in"
	case code == codeNoDatabase:
		return "correct the name of the database in the URL, or create it first with CREATE DATABASE"
	case code == codeDatabaseDenied:
		return "correct the name of the database, or give the user a role and make that its default role: see docs/operate/mysql.md"
	case isFull(err):
		return "close other connections, or raise max_connections or the user's MAX_USER_CONNECTIONS"
	case untrusted:
		return "add ssl-ca=FILE with the CA that has signed the server's certificate. If that certificate lacks the host's name, use ssl-mode=VERIFY_CA. " +
			dburl.SkipAdvice(text, "ssl-mode=REQUIRED")
	case code == codeNeedsTLS, errors.Is(err, mysql.ErrCleartextPassword):
		return "this login needs TLS: add ssl-mode=VERIFY_IDENTITY, and perhaps ssl-ca=FILE"
	case errors.Is(err, mysql.ErrNoTLS):
		return "turn TLS on at the server, or remove the URL's parameters about TLS"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "start the server, or correct the host and port in the URL (--db, --db-file)"
	}
	return "check the URL's host, port and parameters about TLS, and that this machine may connect"
}

// loginAdvice returns what to do if the server has refused the login.
func loginAdvice(u mysqlurl.URL) string {
	const places = mysqlurl.PasswordVariable + ", the parameter password_file or --db-file"
	switch {
	case u.User == "":
		return "the URL has no user: write " + mysqlurl.Form
	case u.Login == login.RDS:
		return tokens.RDSAdvice(u.Addr, display.Safe(u.User), "it must be IDENTIFIED WITH AWSAuthenticationPlugin AS 'RDS'")
	case u.Login == login.Entra:
		return "the server needs Microsoft Entra authentication. An Entra administrator creates the URL's user with CREATE AADUSER"
	case u.Login == login.Command:
		return "correct the user, or the command in " + login.CommandVariable + " so that it prints a valid password"
	case u.Passwd == "":
		return "no password is set: use " + places
	}
	return "correct the password or the user (the URL, " + places + "). The account may also be for another host, or require TLS"
}
