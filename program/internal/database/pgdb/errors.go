package pgdb

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/login/tokens"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/store/pgstore"
)

// Classify says what an error of PostgreSQL means.
func Classify(err error) database.Fault {
	pgErr, isPG := errors.AsType[*pgconn.PgError](err)
	_, connect := errors.AsType[*pgconn.ConnectError](err)
	switch {
	case errors.Is(err, pgstore.ErrNoSchema):
		return database.NoTables
	case errors.Is(err, pgstore.ErrNewerSchema):
		return database.TooNew
	case isDenied(err) && pgErr.Routine == "check_enable_rls":
		// Only the name of PostgreSQL's function tells that from a missing right in every language
		// (see src/backend/utils/misc/rls.c).
		return database.Hidden
	case isDenied(err):
		return database.Denied
	case isPG && pgErr.Code == "25006": // read_only_sql_transaction
		return database.ReadOnly
	case connect:
		return database.Unreachable
	}
	return 0
}

// isDenied reports whether the role lacks a right.
func isDenied(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pgErr.Code == "42501" // insufficient_privilege
}

// Explain returns a better error if row level security has caused err. PostgreSQL gives it
// the code of a missing right, and names only the first table.
func (p *DB) Explain(ctx context.Context, err error) error {
	if !isDenied(err) {
		return err
	}
	rights, unknown := postgres.NewDoctor(p.Pool, p.Schema).Rights(ctx)
	if unknown != nil || len(rights.Hidden) == 0 {
		return err
	}
	next := []string{"-- as the owner of the tables:"}
	for _, table := range rights.Hidden {
		next = append(next, "ALTER TABLE "+display.Safe(table)+" DISABLE ROW LEVEL SECURITY;")
	}
	next = append(next, "-- or as a superuser, for this role and for the relay's: ALTER ROLE "+display.Safe(postgres.Identifier(rights.Role))+" BYPASSRLS;")
	return &advice.Failure{
		Code: advice.ExitFinding, Next: strings.Join(next, "\n  "),
		Err: fmt.Errorf("row level security hides rows of the outbox from role %s. A relay stops sending if it applies to its role, too: %w", rights.Role, err),
	}
}

// attempts makes one line of a connect error. pgx repeats the same text for each address,
// and for tries with and without TLS. If the server speaks no TLS, pgx tries again without
// it. Only the reason of that second try matters.
func attempts(err error) string {
	var lines, noTLS []string
	for line := range strings.Lines(err.Error()) {
		line = strings.Replace(strings.TrimSpace(line), "AfterNetConnect failed: ", "", 1) // the hook of pglogin
		switch {
		case line == "" || slices.Contains(lines, line) || slices.Contains(noTLS, line):
		case strings.HasSuffix(line, "server refused TLS connection"): // pgconn has no type for this error
			noTLS = append(noTLS, line)
		default:
			lines = append(lines, line)
		}
	}
	noTLS = slices.DeleteFunc(noTLS, func(first string) bool {
		address, _, _ := strings.Cut(first, "tls error")
		return slices.ContainsFunc(lines, func(second string) bool { return strings.HasPrefix(second, address) })
	})
	return strings.Join(append(lines, noTLS...), " ")
}

// CannotConnect returns the failure for an error of a connect.
func CannotConnect(c *config.Config, err error) error {
	return &advice.Failure{
		Code: advice.ExitConnect, Err: fmt.Errorf("cannot connect to the database %s: %s", c.Database, attempts(err)),
		Next: connectAdvice(c.Database, err),
	}
}

// connectAdvice returns what to do after a connect has failed.
func connectAdvice(d config.Database, err error) string {
	if next := loginAdvice(d, err); next != "" {
		return next
	}
	const places = "PGPASSWORD, ~/.pgpass or --db-file"
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case ok && pgErr.Code == "28P01": // invalid_password
		if settings, err := settingsOf(d); err == nil {
			switch password := settings.ConnConfig.Password; {
			case password == "":
				return "no password is set: use " + places
			case password != clean.Trim(password):
				return "the password begins or ends with a space, a line end or a byte order mark: remove that, unless it belongs to the password"
			case clean.Quoted(password):
				return "the password is in quotation marks: remove them, unless they belong to the password"
			}
		}
		return "correct the password or the user (the URL, " + places + ")"
	case ok && refusedParameter(d, pgErr) != "":
		return "remove or correct the URL's parameter " + refusedParameter(d, pgErr) +
			": the server gets each parameter that is not libpq's as a setting. For TLS, write sslmode=verify-full and sslrootcert=FILE"
	case isUntrusted(err):
		return "add sslrootcert=FILE with the CA that has signed the server's certificate, and use a host name that is in the certificate. " +
			dburl.SkipAdvice(d.URL.Reveal(), "sslmode=require")
	case pgtx.IsFull(err):
		return pgtx.FullAdvice
	case errors.Is(err, syscall.ECONNREFUSED):
		return "start the server, or correct the host and port in the URL (--db, --db-file)"
	case pgconn.Timeout(err), errors.Is(err, context.DeadlineExceeded):
		return "no server has answered in time: check the host, the port and the firewall, and that neither the server nor a pooler hangs. " +
			"For a slow network, add connect_timeout=SECONDS to the URL"
	}
	return "check the URL, the password (" + places + "), and that this machine may connect"
}

// isUntrusted reports whether the server's certificate was refused. With verify-ca, pgx does not wrap x509's error.
func isUntrusted(err error) bool {
	_, refused := errors.AsType[*tls.CertificateVerificationError](err)
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	return refused || unknown
}

// refusedParameter returns the parameter of the URL that the server's error is about, or "". The
// error has no field for it, and its text can be in any language.
func refusedParameter(d config.Database, refusal *pgconn.PgError) string {
	at, err := url.Parse(d.URL.Reveal())
	// The codes are undefined_object, cant_change_runtime_param, invalid_parameter_value and invalid_name.
	if err != nil || !slices.Contains([]string{"42704", "55P02", "22023", "42602"}, refusal.Code) {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(at.Query())) {
		if named, _ := regexp.MatchString(`(?i)["«»] ?`+regexp.QuoteMeta(name)+` ?["«»]`, refusal.Message); named {
			return name
		}
	}
	return ""
}

// loginAdvice returns what to do if there was no token, or the server has refused it. For other
// errors, and for a URL without a login, it returns "".
func loginAdvice(d config.Database, err error) string {
	u, urlErr := url.Parse(d.URL.Reveal())
	connect, ok := errors.AsType[*pgconn.ConnectError](err)
	if urlErr != nil || !ok {
		return ""
	}
	_, missing := errors.AsType[*netconn.NoPassword](err)
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	refused := ok && (pgErr.Code == "28P01" || pgErr.Code == "28000") // invalid_password, invalid_authorization_specification
	user := connect.Config.User
	switch kind := u.Query().Get(login.Parameter); {
	case missing:
		return tokens.IfMissing[kind]
	case refused && kind == login.RDS:
		return tokens.RDSAdvice(connect.Config.Host, display.Safe(user), "GRANT rds_iam TO "+display.Safe(postgres.Identifier(user))+";")
	case refused && kind == login.Entra:
		return "the server needs Microsoft Entra authentication, and the URL's user must be the role of this identity. " +
			"An Entra administrator creates it in the database postgres: SELECT pgaadauth_create_principal('NAME_OF_THE_IDENTITY', false, false);"
	case refused && kind == login.Command:
		return "correct the user, or the command in " + login.CommandVariable + " so that it prints a valid password"
	}
	return ""
}
