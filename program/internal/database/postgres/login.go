package postgres

import (
	"errors"
	"net/url"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/login"
	"github.com/postrider/postrider/internal/login/tokens"
	"github.com/postrider/postrider/internal/transport/netfault"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/store/pgstore"
)

// loginAdvice returns what to do if there was no token, or the server has refused it. For other
// errors, and for a URL without a login, it returns "".
func loginAdvice(d config.Database, err error) string {
	u, urlErr := url.Parse(d.URL.Reveal())
	connect, ok := errors.AsType[*pgconn.ConnectError](err)
	if urlErr != nil || !ok {
		return ""
	}
	_, missing := errors.AsType[*netfault.NoPassword](err)
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	refused := ok && (pgErr.Code == "28P01" || pgErr.Code == "28000") // invalid_password, invalid_authorization_specification
	user := connect.Config.User
	switch kind := u.Query().Get(login.Parameter); {
	case missing:
		return tokens.IfMissing[kind]
	case refused && kind == login.RDS:
		return tokens.RDSAdvice(connect.Config.Host, texts.Safe(user), "GRANT rds_iam TO "+texts.Safe(pgstore.Identifier(user))+";")
	case refused && kind == login.Entra:
		return "the server needs Microsoft Entra authentication, and the URL's user must be the role of this identity. " +
			"An Entra administrator creates it in the database postgres: SELECT pgaadauth_create_principal('NAME_OF_THE_IDENTITY', false, false);"
	case refused && kind == login.Command:
		return "correct the user, or the command in " + login.CommandVariable + " so that it prints a valid password"
	}
	return ""
}
