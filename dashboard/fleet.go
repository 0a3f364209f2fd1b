package dashboard

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin/overview"
)

// frontKey is the key of the fleet's Dashboard in the requests that it passes on.
type frontKey struct{}

func (d *Dashboard) addFleet(mux *http.ServeMux) {
	d.addCommon(mux)
	mux.Handle("GET /{$}", d.forPeople(d.serveFleet))
	mux.HandleFunc("/db/{name}/", d.serveDatabase)
}

func (d *Dashboard) serveFleet(w http.ResponseWriter, r *http.Request, user User) error {
	page := struct {
		User              User
		LoggedIn, Waiting bool
		Lines             []overview.Line
		Wrong             int
	}{User: user, Lines: d.fleet.Lines(r.Context())}
	_, page.LoggedIn = d.fromCookie(r)
	order := []string{overview.Bad, overview.Warn, "", overview.Good}
	slices.SortStableFunc(page.Lines, func(a, b overview.Line) int { return slices.Index(order, a.Level) - slices.Index(order, b.Level) })
	for _, l := range page.Lines {
		page.Waiting = page.Waiting || l.Level == ""
		if l.Level == overview.Bad {
			page.Wrong++
		}
	}
	writePage(w, http.StatusOK, "fleet", page)
	return nil
}

// serveDatabase passes a request on to the dashboard of one database. It checks the user first, so
// that strangers cannot make it connect.
func (d *Dashboard) serveDatabase(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	prefix := "/db/" + name
	var one http.Handler
	_, err := d.identify(r)
	if err == nil {
		one, err = d.fleet.Dashboard(r.Context(), name)
	}
	switch {
	case errors.Is(err, errNoToken) && !strings.HasPrefix(r.URL.Path, prefix+apiPrefix):
		redirect(w, strings.Repeat("../", strings.Count(r.URL.Path, "/")-1))
	case err != nil:
		code, text := d.explain(err)
		http.Error(w, text, code)
	case one == nil:
		http.Error(w, "no database has this name", http.StatusNotFound)
	default:
		http.StripPrefix(prefix, one).ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), frontKey{}, d)))
	}
}
