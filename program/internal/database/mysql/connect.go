package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/login/tokens"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/program/internal/advice"
)

// Detour is for MySQL what netconn.Detour is for brokers.
var Detour netconn.Dialer

// settingsOf returns the settings for connections to the database. Each connection reads the files
// with the URL, the password and the certificates again, or gets a token.
func settingsOf(d config.Database) (*mysql.Config, error) {
	u, err := mysqlurl.Read(d.URL.Reveal())
	var source *tokens.Source
	if err == nil && u.Login != "" {
		source, err = tokens.New(u.Login)
		u.Logger = mysqlurl.TokenLogger{Logger: refusals{source}}
	}
	if err != nil {
		return nil, advice.Usage(fmt.Errorf("database %s: %w", d, err), "")
	}
	u.DialFunc, u.ConnectionAttributes = Detour, "program_name:postrider"
	if u.DialFunc == nil { // with one, the store also notices a response that stalls halfway
		u.DialFunc = new(net.Dialer).DialContext
	}
	return u.Config, u.Apply(mysql.BeforeConnect(func(ctx context.Context, at *mysql.Config) (err error) {
		if err := renew(d, u.Login, at); err != nil || source == nil {
			return err
		}
		host, port, _ := net.SplitHostPort(at.Addr) // a socket has neither
		env := []string{"MYSQL_HOST=" + host, "MYSQL_TCP_PORT=" + port, "MYSQL_USER=" + at.User, "MYSQL_DATABASE=" + at.DBName}
		at.Passwd, err = source.Password(ctx, tokens.Account{Host: host, Port: port, User: at.User, Env: env})
		return err
	}))
}

// renew follows the rules of config.Database.Renew.
func renew(d config.Database, login string, at *mysql.Config) error {
	now, err := d.Current()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	fresh, err := mysqlurl.Read(now.URL.Reveal())
	if err == nil && fresh.Addr == at.Addr && fresh.DBName == at.DBName && fresh.Login == login {
		at.User, at.Passwd, at.TLS = fresh.User, fresh.Passwd, fresh.TLS
		at.AllowFallbackToPlaintext, at.AllowCleartextPasswords = fresh.AllowFallbackToPlaintext, fresh.AllowCleartextPasswords
	}
	return err
}

// refusals is a log for the driver that prints nothing. It tells the source of tokens of refused logins.
type refusals struct{ source *tokens.Source }

func (r refusals) Print(values ...any) {
	for _, v := range values {
		if err, ok := v.(error); ok && codeOf(err) == codeWrongLogin {
			r.source.Refused()
		}
	}
}

// poolSettings returns a copy with the sessions' variables for openPool.
func poolSettings(settings *mysql.Config) *mysql.Config {
	settings = settings.Clone()
	settings.Params = map[string]string{
		"autocommit": "1", "completion_type": "0", "sql_mode": "'STRICT_ALL_TABLES'", "sql_select_limit": "18446744073709551615",
		"lock_wait_timeout": "10", "wait_timeout": "60",
	}
	return settings
}

// openPool returns a small pool. Its connections are short-lived, so that they follow a failover.
func openPool(settings *mysql.Config) (*sql.DB, error) {
	base, err := mysql.NewConnector(settings)
	if err != nil {
		return nil, err
	}
	pool := sql.OpenDB(connector{base, settings})
	pool.SetMaxOpenConns(2)
	pool.SetConnMaxLifetime(30 * time.Second)
	return pool, nil
}

// connector limits the whole login. The driver limits only the dial, and would wait for ever for the
// greeting of a server that is frozen, or is not MySQL.
type connector struct {
	driver.Connector
	settings *mysql.Config
}

func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, mysqlurl.LoginTimeout(c.settings))
	defer cancel()
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		c.settings.Logger.Print(err)
	}
	return conn, err
}
