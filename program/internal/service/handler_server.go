package service

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
)

// HandlerServer is the HTTP server of a worker. It also answers while no relay runs, with the reason.
// It is safe for concurrent use.
type HandlerServer struct {
	listener net.Listener // nil: there is no HTTP
	monitor  *monitor
	logger   *slog.Logger
	paths    atomic.Pointer[http.ServeMux]
}

// StartHandlerServer serves the address of the settings, if there is one. Call Close afterwards.
func StartHandlerServer(c *config.Config, logger *slog.Logger) (*HandlerServer, error) {
	listener, err := listen(c, logger)
	if err != nil {
		return nil, err
	}
	s := &HandlerServer{listener: listener, logger: logger}
	s.notReady(processRegistry(), "starting")
	s.monitor = serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.paths.Load().ServeHTTP(w, r)
	}), logger)
	return s, nil
}

// notReady fails /readyz.
func (s *HandlerServer) notReady(metrics prometheus.Gatherer, reason string) {
	ready := func() (reasons, notes []string) { return []string{reason}, nil }
	s.paths.Store(healthAndMetrics(metrics, ready, s.logger))
}

// Fail answers every request with the reason, until the next call of RunHandlers. So a liveness probe fails too.
func (s *HandlerServer) Fail(reason string) {
	paths := http.NewServeMux()
	paths.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusServiceUnavailable, "not ready", reason)
	})
	s.paths.Store(paths)
}

// Close stops the server.
func (s *HandlerServer) Close() { s.monitor.close(context.Background()) }
