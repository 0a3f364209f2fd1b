package poll_test

import (
	"errors"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
)

// A server that is starting cannot be reached yet. One that refuses the login can.
func TestAnUnreachableServer(t *testing.T) {
	for _, test := range []struct {
		name, code string
		want       bool
	}{{"nobody listens", "", true}, {"starting", "57P03", true}, {"wrong password", "28P01", false}} {
		t.Run(test.name, func(t *testing.T) {
			server, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			if test.code == "" {
				server.Close()
			}
			go refuse(server, test.code)
			pool, err := pgxpool.New(t.Context(), "postgres://somebody@"+server.Addr().String()+"/shop?sslmode=disable")
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			store, err := poll.New(poll.Config{Pool: pool})
			if err != nil {
				t.Fatal(err)
			}
			_, err = store.Shards(t.Context())
			if _, got := errors.AsType[*storage.UnreachableError](err); err == nil || got != test.want {
				t.Errorf("unreachable: %v, want %v: %v", got, test.want, err)
			}
		})
	}
}

// refuse answers every connection with the error.
func refuse(server net.Listener, code string) {
	for {
		conn, err := server.Accept()
		if err != nil {
			return
		}
		backend := pgproto3.NewBackend(conn, conn)
		if _, err := backend.ReceiveStartupMessage(); err == nil {
			backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: "refused, says the test"})
			_ = backend.Flush()
		}
		_ = conn.Close()
	}
}
