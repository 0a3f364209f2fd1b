package pgserver

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// SpeedUpLogins stores the superuser's password with one iteration of SCRAM instead of 4096.
// Those take a client with the race detector 11 ms, and tests connect thousands of times. The
// password is random, so the iterations protect nothing.
func (s *Server) SpeedUpLogins(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, s.URL("postgres"))
	if err != nil {
		return fmt.Errorf("speed up logins: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	secret, err := scramSecret(conn.Config().Password, 1)
	if err == nil {
		_, err = conn.Exec(ctx, "SET synchronous_commit = local; ALTER ROLE CURRENT_USER PASSWORD '"+secret+"'") // a standby may be missing
	}
	if err != nil {
		return fmt.Errorf("speed up logins: %w", err)
	}
	return nil
}

// scramSecret returns a password as PostgreSQL stores it. See RFC 5802, and
// https://www.postgresql.org/docs/current/catalog-pg-authid.html.
func scramSecret(password string, iterations int) (string, error) {
	salt := []byte(rand.Text())
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", err
	}
	key := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored, text := sha256.Sum256(key("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, text(salt), text(stored[:]), text(key("Server Key"))), nil
}
