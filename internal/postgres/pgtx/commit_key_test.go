package pgtx

import (
	"bytes"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func TestACancelKeyThatCannotBeChangedIsNoticed(t *testing.T) {
	conn, err := pgconn.Connect(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if invertKey(func() []byte { return bytes.Clone(conn.SecretKey()) }) {
		t.Error("the change of a copy counts as effective")
	}
	if !invertKey(conn.SecretKey) {
		t.Error("this version of pgx returns a copy of its key")
	}
}
