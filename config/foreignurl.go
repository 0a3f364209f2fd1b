package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/db/awswrapper"
)

// foreignScheme matches how JDBC and SQLAlchemy begin the URL of a PostgreSQL database.
var foreignScheme = regexp.MustCompile(`(?i)^(jdbc:(aws-wrapper:)?postgresql|postgres(ql)?\+[a-z0-9_]+):`)

// noVerify matches node-postgres's name for libpq's sslmode=require: TLS without checking the
// certificate. See the README of pg-connection-string.
var noVerify = regexp.MustCompile(`([?&]sslmode=)no-verify(&|$)`)

// foreignParameters set up the pool, the statements or the default schema of an application's
// library. PostgreSQL would refuse them. No parameter about TLS or the login belongs here: without
// it, the connection could be less safe than the URL says.
var foreignParameters = []string{
	"schema", "connection_limit", "pool_timeout", "socket_timeout", "pgbouncer", "statement_cache_size", // Prisma
	"currentSchema", "ApplicationName", "prepareThreshold", "reWriteBatchedInserts", "stringtype", // JDBC
	"prepared_statement_cache_size", // SQLAlchemy with asyncpg
	"serverVersion", "charset",      // Doctrine
	"pool", "encoding", "prepared_statements", "checkout_timeout", "reaping_frequency", // Rails
}

// withoutForeignParameters leaves the rest of the URL exactly as it is.
func withoutForeignParameters(text string) string {
	base, query, found := strings.Cut(text, "?")
	kept := slices.DeleteFunc(strings.Split(query, "&"), func(parameter string) bool {
		name, encoded, _ := strings.Cut(parameter, "=")
		value, err := url.QueryUnescape(encoded)
		return slices.Contains(foreignParameters, name) || err == nil && awswrapper.Ignorable(name, value)
	})
	if !found || len(kept) == 0 {
		return base
	}
	return base + "?" + strings.Join(kept, "&")
}
