//go:build !awsonly

// Package natsserver runs a NATS server inside the process, on a free port of the
// loopback interface, so that the demo needs none to be installed.
package natsserver

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// startTimeout is how long a start may take; on a quiet machine it takes 0.1 s.
const startTimeout = 30 * time.Second

// Server is one server, up or down. Its methods belong to one goroutine at a time.
type Server struct {
	options server.Options
	running *server.Server // nil while it is down
}

// Start starts a server that keeps its streams in the folder, where another one goes on
// with them.
func Start(dir string) (*Server, error) {
	s := &Server{options: server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: dir, NoSigs: true, NoLog: true,
	}}
	return s, s.Up()
}

// URL is where clients find it; it stays the same.
func (s *Server) URL() string { return fmt.Sprintf("nats://127.0.0.1:%d", s.options.Port) }

// Up starts the server again after Down.
func (s *Server) Up() error {
	if s.running != nil {
		return nil
	}
	options := s.options // the server changes them
	running, err := server.NewServer(&options)
	if err != nil {
		return fmt.Errorf("start NATS: %w", err)
	}
	running.Start()
	if !running.ReadyForConnections(startTimeout) {
		running.Shutdown()
		return errors.New("start NATS: it does not accept connections")
	}
	s.options.Port = running.Addr().(*net.TCPAddr).Port
	s.running = running
	return nil
}

// Down ends the server with all its connections. What it has acknowledged is there when
// it is up again.
func (s *Server) Down() {
	if s.running == nil {
		return
	}
	s.running.Shutdown()
	s.running.WaitForShutdown()
	s.running = nil
}
