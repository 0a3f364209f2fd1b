package dashboard

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"
)

//go:embed assets templates openapi.yaml
var files embed.FS

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(formats).ParseFS(files, "templates/*.html"))
})

// page is one kind of page.
type page struct {
	template string
	Title    string
	Tab      string // the path of the tab that it belongs to
	live     bool   // it follows the database. Lists do not, so that no row moves under the pointer
}

// pages are all pages, by path. No path has a slash, so all can use the same relative links.
var pages = map[string]page{
	"":         {"overview.html", "Overview", "", true},
	"failures": {"failures.html", "Failures", "failures", true},
	"keys":     {"keys.html", "Blocked keys", "keys", true},
	"messages": {"messages.html", "Messages", "messages", false},
	"message":  {"message.html", "Message", "messages", true},
	"routes":   {"routes.html", "Routes", "routes", true},
	"pause":    {"pause.html", "Pause a route", "routes", true},
	"resume":   {"pause.html", "Resume a route", "routes", true},
	"relays":   {"relays.html", "Relays", "relays", true},
	"doctor":   {"doctor.html", "Doctor", "doctor", false},
	"audit":    {"audit.html", "Audit", "audit", false},
	"entry":    {"entry.html", "Audit entry", "audit", false},
	"action":   {"action.html", "Action", "messages", true},
}

const (
	// pageWaits is how long a page waits for its figures.
	pageWaits = 150 * time.Millisecond
	// A stream renders its page every streamEvery, or every streamSoon while it is incomplete.
	streamEvery = time.Second
	streamSoon  = 250 * time.Millisecond
	// writeTimeout is how long a client may take to accept an event or a JSON answer.
	writeTimeout = 30 * time.Second
)

func (d *Dashboard) addPages(mux *http.ServeMux) {
	for path := range pages {
		pattern := "GET /" + path
		if path == "" {
			pattern += "{$}"
		}
		mux.Handle(pattern, d.forPeople(d.servePage))
	}
	mux.Handle("POST /actions", d.forPeople(d.prepareForm))
	mux.Handle("POST /action", d.forPeople(d.actionForm))
	mux.Handle("POST /pause", d.forPeople(d.pauseForm))
	mux.Handle("POST /resume", d.forPeople(d.pauseForm))
	d.addCommon(mux)
}

// addCommon adds what needs no login.
func (d *Dashboard) addCommon(mux *http.ServeMux) {
	mux.HandleFunc("POST /login", d.login)
	mux.HandleFunc("POST /logout", d.logout)
	mux.HandleFunc("GET /login", d.login)
	mux.HandleFunc("GET /assets/{name}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=300")
		http.ServeFileFS(w, r, files, r.URL.Path)
	})
}

// forPeople checks the user's access, and shows errors as pages.
func (d *Dashboard) forPeople(serve func(http.ResponseWriter, *http.Request, User) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		user, err := d.authorize(r)
		if err == nil {
			err = badRequest(r.ParseForm())
		}
		if err == nil {
			err = serve(w, r, user)
		}
		if errors.Is(err, errNoToken) {
			writePage(w, http.StatusUnauthorized, "login", loginForm{Next: ownPage(r.URL.RequestURI()[1:])})
		} else if err != nil {
			code, text := d.explain(err)
			writePage(w, code, "refused", text)
		}
	}
}

func (d *Dashboard) servePage(w http.ResponseWriter, r *http.Request, user User) error {
	if r.Header.Get("Accept") == "text/event-stream" {
		d.stream(w, r)
		return nil
	}
	if short := withoutEmpty(r.Form); len(short) < len(r.Form) { // a form sends its empty fields, too
		redirect(w, address(r.URL.Path[1:], short))
		return nil
	}
	v, err := d.render(r, user)
	if err == nil {
		writePage(w, v.code, "page", v)
	}
	return err
}

// render returns the view of a page with its Body.
func (d *Dashboard) render(r *http.Request, user User) (*view, error) {
	path := r.URL.Path[1:]
	v := &view{d: d, page: pages[path], Path: path, Query: r.Form, User: user, code: http.StatusOK,
		deadline: time.Now().Add(pageWaits), loaded: map[string]any{}}
	_, v.LoggedIn = d.fromCookie(r)
	v.InFleet = r.Context().Value(frontKey{}) != nil
	for _, name := range []string{v.template, "frame"} { // the content first, so that it gets the time
		var b strings.Builder
		if err := templates().ExecuteTemplate(&b, name, v); err != nil {
			return nil, err
		}
		v.Body = template.HTML(b.String()) // the template has escaped it
	}
	if d.work.ctx.Err() != nil { // the figures were cancelled, which says nothing about the database
		return nil, errEnded
	}
	return v, nil
}

// stream sends the page again and again, as server-sent events. It ends when a page that is not live
// is complete, when the user's login ends, or when the dashboard stops.
func (d *Dashboard) stream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back (its manual, "proxy_buffering")
	control := http.NewResponseController(w)
	for {
		user, err := d.authorize(r)
		if err != nil {
			return
		}
		v, err := d.render(r, user)
		if err != nil {
			return
		}
		_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // if a wrapper hides this, the browser reconnects
		fmt.Fprint(w, "data: ")
		event := json.NewEncoder(w)
		event.SetEscapeHTML(false)
		err = event.Encode(map[string]any{"title": v.WindowTitle(), "body": v.Body, "more": v.Streams()})
		fmt.Fprint(w, "\n")
		if err != nil || control.Flush() != nil || !v.Streams() {
			return
		}
		pause := streamEvery
		if v.incomplete {
			pause = streamSoon
		}
		select {
		case <-time.After(pause):
		case <-r.Context().Done():
			return
		case <-d.work.ctx.Done():
			return
		}
	}
}

func writePage(w http.ResponseWriter, code int, name string, data any) {
	var b bytes.Buffer
	if err := templates().ExecuteTemplate(&b, name, data); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	_, _ = b.WriteTo(w) // an error means that the client is gone
}

// redirect keeps the address relative. http.Redirect would make it absolute, without the prefix.
func redirect(w http.ResponseWriter, page string) {
	w.Header().Set("Location", "./"+page)
	w.WriteHeader(http.StatusSeeOther)
}
