package demo

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// With --addr 0.0.0.0:3000, other machines reach the shop, and can send any Host.
func TestOnlyLocal(t *testing.T) {
	guarded := onlyLocal(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, c := range []struct {
		peer, host string
		want       int
	}{
		{"127.0.0.1:5000", "127.0.0.1:3000", http.StatusOK},
		{"[::1]:5000", "[::1]:3000", http.StatusOK},
		{"[::ffff:127.0.0.1]:5000", "localhost", http.StatusOK},
		{"192.0.2.1:5000", "127.0.0.1:3000", http.StatusForbidden},
		{"127.0.0.1:5000", "127.0.0.1.example", http.StatusForbidden},
		{"127.0.0.1:5000", "", http.StatusForbidden},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.RemoteAddr, r.Host = c.peer, c.host
		if guarded.ServeHTTP(w, r); w.Code != c.want {
			t.Errorf("%+v: status %d", c, w.Code)
		}
	}
}
