package service

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
)

// publicListener only pretends, because tests listen on loopback.
type publicListener struct{ net.Listener }

func (publicListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero, Port: 8080} }

// Settings from before the dashboard must still work, and must not show messages to the network.
func TestPublicRelayWithoutTokenHasNoDashboard(t *testing.T) {
	mux, w := http.NewServeMux(), httptest.NewRecorder()
	c := &config.Config{Dashboard: config.Dashboard{InRelay: true}}
	_, err := addDashboard(t.Context(), mux, publicListener{}, c, nil, nil, slog.New(slog.DiscardHandler))
	mux.ServeHTTP(w, httptest.NewRequest("GET", "/dashboard/api/v1/messages", nil))
	if err != nil || w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "POSTRIDER_DASHBOARD_TOKEN") {
		t.Errorf("%v, %d %s", err, w.Code, w.Body)
	}
}
