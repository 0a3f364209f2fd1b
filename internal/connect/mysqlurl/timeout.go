package mysqlurl

import (
	"cmp"
	"time"

	"github.com/go-sql-driver/mysql"
)

const (
	defaultTimeout = 10 * time.Second
	tokenTimeout   = 30 * time.Second
)

// TokenLogger marks the settings of connections that get a token before they log in. The driver's
// settings have no other place for such a mark.
type TokenLogger struct{ mysql.Logger }

// LoginTimeout returns how long a whole login may take. The driver limits only the dial.
func LoginTimeout(config *mysql.Config) time.Duration {
	limit := cmp.Or(config.Timeout, defaultTimeout)
	if _, needsToken := config.Logger.(TokenLogger); needsToken {
		limit += tokenTimeout
	}
	return limit
}
