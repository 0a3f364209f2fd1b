package page

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/examples/orders/web"
)

const (
	// maxQuery is how many characters a search may have.
	maxQuery = 200
	// writeTimeout is how long a viewer may take for one frame.
	writeTimeout = 10 * time.Second
	// heartbeat is the longest silence of a stream, so that proxies between
	// keep it open and a viewer that has gone is noticed.
	heartbeat = 15 * time.Second
)

// policy lets the browser load what this server has, and nothing that is
// written into the page itself.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Handler answers everything that belongs to the page: / and what is named
// here. Whatever is posted must come from the page itself.
func (p *Page) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/{$}", web.Methods{http.MethodGet: p.index})
	mux.Handle("/events", web.Methods{http.MethodGet: p.events})
	mux.Handle("/place", web.Methods{http.MethodPost: p.place})
	mux.Handle("/experiments/{name}", web.Methods{http.MethodPost: p.experiment})
	if p.config.Search != nil {
		mux.Handle("/find", web.Methods{http.MethodGet: p.find})
	}
	if p.config.DeadLetters != nil {
		mux.Handle("/dead-letters", web.Methods{http.MethodGet: p.listDeadLetters})
		mux.Handle("/dead-letters/clear", web.Methods{http.MethodPost: p.clearDeadLetters})
	}
	mux.Handle("/licences", web.Methods{http.MethodGet: p.licences})
	mux.Handle("/assets/{version}/{name...}", web.Methods{http.MethodGet: serveAsset})
	mux.HandleFunc("/", web.NotFound)
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(&web.Problem{Status: http.StatusForbidden, Detail: "this comes from another site"})
	return guarded(guard.Handler(mux))
}

func guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		next.ServeHTTP(w, r)
	})
}

// show renders a template as the answer.
func (p *Page) show(w http.ResponseWriter, r *http.Request, status int, name string, of any) {
	var out bytes.Buffer
	if err := render(&out, name, of); err != nil {
		p.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(out.Bytes()) // a client that has gone needs no answer
}

func (p *Page) fail(w http.ResponseWriter, r *http.Request, err error) {
	p.log.ErrorContext(r.Context(), "the page failed", "path", r.URL.Path, "error", err)
	(&web.Problem{Status: http.StatusInternalServerError, Detail: "the page could not be made; the log says why"}).ServeHTTP(w, r)
}

func (p *Page) index(w http.ResponseWriter, r *http.Request) {
	d := p.data()
	d.Form = defaultForm
	if query := r.URL.Query().Get("q"); query != "" && p.config.Search != nil {
		d.Query, d.Found = query, p.search(r.Context(), query)
	}
	p.show(w, r, http.StatusOK, "page.html", d)
}

func (p *Page) licences(w http.ResponseWriter, r *http.Request) {
	p.show(w, r, http.StatusOK, "licences", licences())
}

// partial reports whether a part of the page is wanted; otherwise the browser
// runs no scripts and needs a whole one.
func partial(r *http.Request) bool { return r.Header.Get("HX-Request") == "true" }

// experiment starts one, unless another is running. The stream, or the next page, tells everybody which runs.
func (p *Page) experiment(w http.ResponseWriter, r *http.Request) {
	index, known, busy, closed := p.lab.claim(r.PathValue("name"))
	if !known {
		web.NotFound(w, r)
		return
	}
	if busy == "" && !closed {
		p.lab.starts <- index
	}
	switch {
	case closed:
		(&web.Problem{Status: http.StatusConflict, Detail: "the demo is stopping"}).ServeHTTP(w, r)
	case !partial(r):
		http.Redirect(w, r, "/#lab-title", http.StatusSeeOther)
	case busy != "":
		(&web.Problem{Status: http.StatusConflict, Detail: "“" + busy + "” is running"}).ServeHTTP(w, r)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// find searches.
func (p *Page) find(w http.ResponseWriter, r *http.Request) {
	p.show(w, r, http.StatusOK, "found", p.search(r.Context(), r.URL.Query().Get("q")))
}

func (p *Page) search(ctx context.Context, query string) found {
	query = strings.TrimSpace(query)
	if query == "" {
		return found{}
	}
	if utf8.RuneCountInString(query) > maxQuery {
		return found{Query: query, Error: fmt.Sprintf("A search has at most %d characters.", maxQuery)}
	}
	hits, total, err := p.config.Search(ctx, query)
	if err != nil {
		p.log.ErrorContext(ctx, "a search failed", "error", err)
		return found{Query: query, Error: "The search did not work; the log says why."}
	}
	return found{Query: query, Hits: hits, Total: total}
}

// events is the stream of what changes.
func (p *Page) events(w http.ResponseWriter, r *http.Request) {
	v := p.hub.join()
	if v == nil {
		w.Header().Set("Retry-After", "10")
		(&web.Problem{Status: http.StatusServiceUnavailable, Detail: "too many are watching, or the demo is stopping"}).ServeHTTP(w, r)
		return
	}
	defer p.hub.leave(v)
	stream := http.NewResponseController(w)
	// The server's limits are for requests that end.
	if err := stream.SetReadDeadline(time.Time{}); err != nil {
		p.fail(w, r, err)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	write := func(frame []byte) bool {
		if stream.SetWriteDeadline(time.Now().Add(writeTimeout)) != nil {
			return false
		}
		_, err := w.Write(frame)
		return err == nil && stream.Flush() == nil
	}
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for {
		frame := []byte(":\n\n")
		select {
		case <-r.Context().Done():
			return
		case <-beat.C:
		case next, ok := <-v.frames:
			if !ok {
				return
			}
			frame = next
		}
		if !write(frame) {
			return
		}
	}
}
