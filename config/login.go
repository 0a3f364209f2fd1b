package config

import (
	"context"
	"errors"
	"io/fs"
	"reflect"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/pgurl"
)

// BeforeConnect reads the user, the password and the certificates again from the file with
// the URL, from ~/.pgpass, and from the files that the URL names. So a changed password
// works without a restart. Use it as pgxpool.Config.BeforeConnect.
func (d Database) BeforeConnect(_ context.Context, at *pgx.ConnConfig) error {
	return d.Renew(&at.Config)
}

// Renew does the same as BeforeConnect for a connection of the package pgconn. If the URL
// now has another host, port or database, Renew changes nothing: this needs a restart. It
// also changes nothing if the file no longer exists, because the old values may still be
// right.
func (d Database) Renew(at *pgconn.Config) error {
	if d.Kind != Postgres {
		return nil
	}
	now, err := d.Current()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	fresh, err := pgconn.ParseConfig(now.URL.Reveal())
	if err == nil {
		err = pgurl.Apply(fresh)
	}
	if err != nil {
		return errors.New("the database's URL, or a file that it names, cannot be read any more")
	}
	if !sameServers(fresh, at) || now.addresses != d.addresses {
		return nil
	}
	at.User, at.Password, at.TLSConfig = fresh.User, fresh.Password, fresh.TLSConfig
	at.Fallbacks = fresh.Fallbacks
	takePrivateFields(at, fresh)
	return nil
}

// takePrivateFields replaces the unexported fields of to. It also changes from. pgx keeps the client's
// certificate there, in a map whose key is the TLSConfig (clientCertificateLoaders in pgconn/config.go).
// With only from's TLSConfig, a connection would present no certificate.
func takePrivateFields(to, from *pgconn.Config) {
	public, merged := reflect.ValueOf(to).Elem(), reflect.ValueOf(from).Elem()
	for i := range merged.NumField() {
		if merged.Field(i).CanSet() {
			merged.Field(i).Set(public.Field(i))
		}
	}
	*to = *from
}

// Current reads the URL again if it came from a file, and otherwise returns d. If the file no
// longer exists, the error is fs.ErrNotExist.
func (d Database) Current() (Database, error) {
	if d.again == nil {
		return d, nil
	}
	text, err := (*d.again)()
	if errors.Is(err, fs.ErrNotExist) {
		return Database{}, fs.ErrNotExist
	}
	if err != nil {
		return Database{}, errors.New("the file with the database's URL " + fileTrouble(err))
	}
	now, what, _ := parseDatabase(text)
	if what != "" {
		return Database{}, errors.New("the URL in the database's file " + what)
	}
	now.again = d.again
	return now, nil
}

// foreignLogin says what is wrong with the login of a URL from databases_folder, or returns "".
func foreignLogin(d Database) (what string) {
	at, err := pgconn.ParseConfig(d.URL.Reveal())
	if err != nil {
		return "names a file that cannot be read any more"
	}
	if err := pgurl.CheckForeignLogin(at.RuntimeParams[login.Parameter], at); err != nil {
		return "a file in databases_folder " + err.Error()
	}
	return ""
}

func fileTrouble(err error) string {
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return "cannot be read: " + reason(err)
	}
	return err.Error()
}

func sameServers(a, b *pgconn.Config) bool {
	if a.Host != b.Host || a.Port != b.Port || a.Database != b.Database || len(a.Fallbacks) != len(b.Fallbacks) {
		return false
	}
	for i, f := range a.Fallbacks {
		if g := b.Fallbacks[i]; f.Host != g.Host || f.Port != g.Port {
			return false
		}
	}
	return true
}
