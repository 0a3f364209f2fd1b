package pgdb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
)

// carried contains settings of a session on which Postrider's statements rely. They replace
// those of the URL, the role and the database. PgBouncer keeps them when it changes the
// server connection (PgBouncer's manual, "ignore_startup_parameters").
var carried = map[string]string{
	"client_encoding":             "UTF8",
	"DateStyle":                   "ISO, MDY",
	"standard_conforming_strings": "on",
}

// everywhere contains the settings of carried that Amazon RDS Proxy also accepts.
var everywhere = map[string]string{"client_encoding": carried["client_encoding"], "DateStyle": carried["DateStyle"]}

// direct contains settings that are only possible without a pooler.
//
// With row_security off, a policy that would hide rows causes an error. Otherwise the relay
// would treat the numbers of hidden rows as rolled back, and would skip them. jit is off
// because no statement of Postrider's is worth compiling.
var direct = map[string]string{
	"search_path":                   "pg_catalog, pg_temp",
	"bytea_output":                  "hex",
	"default_transaction_isolation": "read committed",
	"row_security":                  "off",
	"jit":                           "off",
}

// set puts the settings into the connection's parameters. It replaces parameters of the
// same names, whatever their case.
func set(c *pgx.ConnConfig, settings map[string]string) {
	for name, value := range settings {
		maps.DeleteFunc(c.RuntimeParams, func(other, _ string) bool { return strings.EqualFold(name, other) })
		c.RuntimeParams[name] = value
	}
}

// session describes what the first connection has shown.
type session struct {
	// pooled means that a pooler stands before the database. The next statement may then
	// reach another session.
	pooled bool
	// mode says how statements are sent.
	mode pgx.QueryExecMode
	// risky means that mode needs a session of its own, and that the URL asks for this mode
	// although there is a pooler.
	risky bool
	// isolation is the isolation level of single statements.
	isolation string
}

// askSQL has no parameters, so it works in every mode.
const askSQL = `SELECT pg_catalog.pg_backend_pid(), pg_catalog.current_setting('bytea_output'), pg_catalog.current_setting('DateStyle'),
	pg_catalog.current_setting('default_transaction_isolation')`

// adapt connects once to find out whether there is a pooler. It then configures the pool
// accordingly.
func adapt(ctx context.Context, pool *pgxpool.Config, c *config.Config) (session, error) {
	at, given := pool.ConnConfig, maps.Clone(pool.ConnConfig.RuntimeParams)
	set(at, carried)
	set(at, direct)
	began := time.Now()
	conn, err := pgx.ConnectConfig(ctx, at) // each address gets at.ConnectTimeout
	s := session{pooled: refused(err)}
	for _, fewer := range []map[string]string{carried, everywhere} {
		if refused(err) {
			at.RuntimeParams = maps.Clone(given)
			set(at, fewer)
			conn, err = pgx.ConnectConfig(ctx, at)
		}
	}
	if refused(err) {
		return s, advice.Usage(fmt.Errorf("the pooler at %s rejects a setting from the URL or PGOPTIONS: %s", c.Database, attempts(err)),
			"remove it there and set it with ALTER ROLE … SET, or add it to the pooler's ignore_startup_parameters")
	}
	if err != nil {
		return s, CannotConnect(c, err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	took := time.Since(began)
	if took >= at.ConnectTimeout {
		tryFirst(ctx, &at.Config, conn.PgConn().Conn().RemoteAddr())
	}
	ctx, cancel := context.WithTimeout(ctx, took+max(connectTimeout, at.ConnectTimeout)) // shares connects again
	defer cancel()
	var pid uint32
	var bytea, dates string
	if err := conn.QueryRow(ctx, askSQL, pgx.QueryExecModeSimpleProtocol).Scan(&pid, &bytea, &dates, &s.isolation); err != nil {
		return s, CannotConnect(c, err)
	}
	s.pooled = s.pooled || pid != conn.PgConn().PID() && shares(ctx, conn, pid)
	s.choose(at, modeIsSet(c))
	if text := s.mode == pgx.QueryExecModeExec || s.mode == pgx.QueryExecModeSimpleProtocol; text && (bytea != "hex" || !strings.HasPrefix(dates, "ISO,")) {
		return s, advice.Usage(fmt.Errorf("default_query_exec_mode=%s reads values as text, and this role's sessions at %s print them in an unusual format (bytea_output %s, DateStyle %s)",
			modes[s.mode], c.Database, bytea, dates), "remove default_query_exec_mode from the URL")
	}
	return s, nil
}

// choose sets how statements are sent. Prepared statements with names belong to a session.
// So with a pooler, choose uses them only if the URL asks for them: some poolers keep them
// for their clients.
func (s *session) choose(at *pgx.ConnConfig, set bool) {
	s.mode = at.DefaultQueryExecMode
	if needs := s.mode == pgx.QueryExecModeCacheStatement || s.mode == pgx.QueryExecModeDescribeExec; s.pooled && needs {
		if s.risky = set; !set {
			s.mode = pgx.QueryExecModeCacheDescribe
		}
	}
	at.DefaultQueryExecMode = s.mode
}

const modeParameter = "default_query_exec_mode"

// modeIsSet reports whether the URL says how to send statements.
func modeIsSet(c *config.Config) bool {
	u, err := url.Parse(c.Database.URL.Reveal())
	return err == nil && u.Query().Has(modeParameter)
}

// modes contains the names that the URL uses for the modes.
var modes = map[pgx.QueryExecMode]string{
	pgx.QueryExecModeCacheStatement: "cache_statement",
	pgx.QueryExecModeCacheDescribe:  "cache_describe",
	pgx.QueryExecModeDescribeExec:   "describe_exec",
	pgx.QueryExecModeExec:           "exec",
	pgx.QueryExecModeSimpleProtocol: "simple_protocol",
}

// lostStatement contains PostgreSQL's codes for a prepared statement that does not exist,
// or that already exists. They show that another session has answered.
var lostStatement = []string{"26000", "42P05"}

// explain adds advice to an error that a pooler causes.
func (s session) explain(err error) error {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !s.risky || !slices.Contains(lostStatement, pgErr.Code) {
		return err
	}
	return advice.Usage(fmt.Errorf("%s=%s needs prepared statements, but the pooler does not support them: %w", modeParameter, modes[s.mode], err),
		"remove "+modeParameter+" from the URL")
}

// refused reports whether a pooler has rejected a setting of the session. It knows the
// errors of PgBouncer and of Amazon RDS Proxy ("Feature not supported: RDS Proxy currently
// doesn’t support the option …").
func refused(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (pgErr.Code == "08P01" && strings.Contains(pgErr.Message, "startup parameter") || strings.Contains(pgErr.Message, "RDS Proxy"))
}

// shares reports whether a pooler shares the server's processes among connections. pid is
// the process that answered conn last. With a pooler, it may also answer another connection
// while conn is open. A proxy such as Neon's only passes connections on, and does not do
// this, although it also shows the client a different process number.
func shares(ctx context.Context, conn *pgx.Conn, pid uint32) bool {
	c := conn.Config()
	c.Tracer = nil // in a fleet, connections would otherwise wait for each other's place in the budget
	other, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return true // assume a pooler: its statements always work
	}
	defer other.Close(context.WithoutCancel(ctx)) //nolint:errcheck // the connection was only for this question
	const ask = `SELECT pg_catalog.pg_backend_pid()`
	tx, err := other.Begin(ctx) // the transaction keeps its process until conn is asked again
	var others, again uint32
	if err == nil {
		err = tx.QueryRow(ctx, ask, pgx.QueryExecModeSimpleProtocol).Scan(&others)
	}
	if err != nil || others == pid { // conn may have to wait for this process
		return true
	}
	err = conn.QueryRow(ctx, ask, pgx.QueryExecModeSimpleProtocol).Scan(&again)
	return err != nil || again != pid
}

// tryFirst moves the host with this address to the front of the URL's hosts. A program then waits
// only once for a host that does not answer, and not for each of its connections.
func tryFirst(ctx context.Context, c *pgconn.Config, address net.Addr) {
	var first, others []*pgconn.FallbackConfig
	for _, host := range append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		ips, _ := c.LookupFunc(ctx, host.Host) // a host without addresses is not the one
		if slices.ContainsFunc(ips, func(ip string) bool { return net.JoinHostPort(ip, strconv.Itoa(int(host.Port))) == address.String() }) {
			first = append(first, host)
		} else {
			others = append(others, host)
		}
	}
	all := append(first, others...)
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
}
