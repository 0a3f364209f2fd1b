package demo

import (
	"net/http"
	"net/netip"
	"net/url"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/examples/orders/web"
	"github.com/postrider/postrider/internal/admin"
)

// newDashboard makes Postrider's dashboard for the shop's outbox. It has no login, so serve it
// behind onlyLocal.
func newDashboard(store admin.Store) (*dashboard.Dashboard, error) {
	return dashboard.New(dashboard.Config{
		Store:  store,
		Name:   "The demo's shop, without a login",
		Access: dashboard.Access{NoLogin: true, LocalName: "visitor"},
	})
}

// onlyLocal refuses other machines, whatever --addr is. It also refuses other host names: any site
// can point its own name at 127.0.0.1, and its scripts could then read and change the outbox.
func onlyLocal(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLoopback(r.RemoteAddr) || !isLoopback(r.Host) {
			http.Error(w, "The demo's dashboard has no login, so it answers only on the demo's own machine, "+
				"at 127.0.0.1 or localhost.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isLoopback takes a host with or without a port.
func isLoopback(address string) bool {
	host := (&url.URL{Host: address}).Hostname()
	ip, _ := netip.ParseAddr(host) // the zero Addr is not a loopback address
	return host == "localhost" || ip.IsLoopback()
}

// showMessage redirects to the dashboard's page of an order's first message.
func (s *shop) showMessage(w http.ResponseWriter, r *http.Request) {
	order := r.PathValue("id")
	found, err := s.messages(r.Context(), admin.Filter{Key: &order})
	target := "messages?key=" + url.QueryEscape(order) // this page says why there is none
	if err == nil && len(found) > 0 {
		target = "message?id=" + found[0].Place.String()
	}
	http.Redirect(w, r, "/dashboard/"+target, http.StatusSeeOther)
}

// addDashboard serves the dashboard, and the links that lead to it.
func (s *shop) addDashboard(mux *http.ServeMux) {
	mux.Handle("/dashboard/", onlyLocal(http.StripPrefix("/dashboard", s.dashboard)))
	mux.Handle("/orders/{id}/message", onlyLocal(web.Methods{http.MethodGet: s.showMessage}))
}
