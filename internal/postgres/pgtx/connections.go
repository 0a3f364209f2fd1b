package pgtx

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// FullAdvice says what to do if IsFull is true.
const FullAdvice = "no connection is free: close idle ones (pg_stat_activity shows who has them), or raise max_connections or the CONNECTION LIMIT of the role or database. " +
	"Relays use fewer with a lower limits.connections, and a fleet with a lower limits.server_connections"

// IsFull reports whether the server has refused a connection because there are too many.
func IsFull(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.Code == "53300" // too_many_connections
}

// ExplainFull adds FullAdvice to such an error, once. It returns other errors as they are.
// It looks at the text, because a caller may have put FullAdvice there by itself.
func ExplainFull(err error) error {
	if !IsFull(err) || strings.Contains(err.Error(), FullAdvice) {
		return err
	}
	return fmt.Errorf("%w; %s", err, FullAdvice)
}

// The defaults of pgxpool (its documentation of ParseConfig).
const defaultIdleTime, defaultHealthCheck = 30 * time.Minute, time.Minute

// CloseSpare makes a relay's own pool close connections that it has not used for about a minute. It
// keeps a limit that the user has chosen.
func CloseSpare(config *pgxpool.Config) {
	if config.MaxConnIdleTime == defaultIdleTime && config.HealthCheckPeriod == defaultHealthCheck {
		config.MaxConnIdleTime, config.HealthCheckPeriod = 30*time.Second, 30*time.Second
	}
}
