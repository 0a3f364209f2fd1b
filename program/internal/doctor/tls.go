package doctor

import (
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/dburl"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/connect/pgurl"
	"github.com/postrider/postrider/internal/text/phrase"
)

// checkTLS says what is verified of a server's certificate. It is silent if the URL does not ask for TLS.
func checkTLS(f *facts) []Result {
	return append(tlsOf("the database connection", f.Config.Database), tlsOf("the direct_database connection", f.Config.DirectDatabase)...)
}

func tlsOf(connection string, d config.Database) []Result {
	switch tlsLevel(d) {
	case dburl.TLSEncrypted:
		fix := "end the URL with sslmode=verify-full, and add sslrootcert=FILE"
		if d.Kind == config.MySQL {
			fix = "add ssl-mode=VERIFY_IDENTITY to the URL, and ssl-ca=FILE"
		}
		return warning(connection+" is encrypted, but accepts any certificate. An attacker on the network could impersonate the database.",
			phrase.Say("To verify the server, "+fix+" if the server has a private CA."))
	case dburl.TLSVerifyCA:
		return fine(connection + " verifies the server's certificate, but not its host name")
	case dburl.TLSVerifyFull:
		return fine(connection + " verifies the server's certificate and host name")
	}
	return nil
}

// tlsLevel returns how well the connections are protected. For a socket, which needs no TLS, it is TLSOptional.
func tlsLevel(d config.Database) dburl.TLSLevel {
	switch d.Kind {
	case config.Postgres:
		c, err := pgconn.ParseConfig(d.URL.Reveal())
		if err != nil || c.TLSConfig == nil {
			break
		}
		if level := pgurl.Level(c); level != dburl.TLSVerifyCA || c.TLSConfig.RootCAs != nil {
			return level
		}
		return dburl.TLSVerifyFull // see dburl.TLSSettings.Apply
	case config.MySQL:
		if u, err := mysqlurl.Read(d.URL.Reveal()); err == nil && !u.AllowFallbackToPlaintext && u.Net != "unix" {
			return dburl.TLSLevelOf(u.TLS)
		}
	}
	return dburl.TLSOptional
}
