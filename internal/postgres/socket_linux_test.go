package postgres_test

import (
	"context"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sys/unix"

	"github.com/postrider/postrider/internal/postgres"
)

func TestWatchfulLimitsPacketLossUnlessTheURLDoes(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	for query, want := range map[string]int{"": 120_000, "?tcp_user_timeout=9000": 9000, "?tcp_user_timeout=0": 0} {
		config, err := pgxpool.ParseConfig("postgres://" + listener.Addr().String() + "/shop" + query)
		check(err)
		var socket net.Conn
		dial := config.ConnConfig.DialFunc
		config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
			socket, err = dial(ctx, network, address)
			return socket, err
		}
		postgres.Watchful(config, 0)
		conn, err := config.ConnConfig.DialFunc(t.Context(), "tcp", listener.Addr().String())
		check(err)
		raw, err := socket.(*net.TCPConn).SyscallConn()
		check(err)
		check(raw.Control(func(fd uintptr) {
			keepalive, _ := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE)
			got, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
			if got != want || keepalive == 0 {
				t.Errorf("%q: TCP_USER_TIMEOUT is %d, want %d; SO_KEEPALIVE is %d", query, got, want, keepalive)
			}
		}))
		check(conn.Close())
	}
}
