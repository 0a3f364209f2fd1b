package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/clean"
)

const apiPrefix = "/api/v1"

// endpoint is one operation of the API. A test compares the endpoints with openapi.yaml.
type endpoint struct {
	method, path string
	query        []string // the parameters that it takes
	serve        func(*http.Request, User) (any, error)
}

// download is an answer that is not JSON.
type download struct {
	name    string
	content []byte
}

func (d *Dashboard) endpoints() []endpoint {
	return []endpoint{
		{"GET", "/status", nil, reads(d.readStatus)},
		{"GET", "/samples", nil, func(*http.Request, User) (any, error) { return map[string]any{"samples": d.samples.list()}, nil }},
		{"GET", "/failures", adminview.FilterNames, reads(whole(d.readGroups))},
		{"GET", "/keys", []string{"route", "key", "limit"}, reads(d.readKeys)},
		{"GET", "/messages", slices.Concat(adminview.FilterNames, []string{"after", "limit", "preview"}), reads(d.readMessages)},
		{"GET", "/message", []string{"id"}, reads(d.readMessage)},
		{"GET", "/payload", []string{"id"}, reads(d.readPayload)},
		{"GET", "/audit", []string{"before", "limit"}, reads(d.readAudit)},
		{"GET", "/audit/{id}", []string{"after", "limit"}, reads(d.readEntry)},
		{"GET", "/doctor", nil, reads(d.readChecks)},
		{"GET", "/actions", nil, func(*http.Request, User) (any, error) { return map[string]any{"actions": d.actions.list()}, nil }},
		{"POST", "/actions", nil, writes(func(r *http.Request, _ User, body orderBody) (any, error) {
			o, err := body.checked()
			if err != nil {
				return nil, err
			}
			return d.prepare(r.Context(), o)
		})},
		{"GET", "/actions/{id}", nil, func(r *http.Request, _ User) (any, error) { return d.actions.get(r.PathValue("id")) }},
		{"POST", "/actions/{id}/start", nil, writes(func(r *http.Request, user User, why reason) (any, error) {
			return d.start(r.PathValue("id"), user, clean.Trim(why.Note), false)
		})},
		{"POST", "/actions/{id}/stop", nil, func(r *http.Request, _ User) (any, error) { return d.stop(r.PathValue("id")) }},
		{"POST", "/routes/{name}/pause", nil, d.pauses(true)},
		{"POST", "/routes/{name}/resume", nil, d.pauses(false)},
		{"GET", "/openapi.yaml", nil, func(*http.Request, User) (any, error) {
			content, err := files.ReadFile("openapi.yaml")
			return download{"openapi.yaml", content}, err
		}},
	}
}

func (d *Dashboard) addAPI(mux *http.ServeMux) {
	for _, e := range d.endpoints() {
		mux.HandleFunc(e.method+" "+apiPrefix+e.path, func(w http.ResponseWriter, r *http.Request) {
			result, err := d.call(e, r)
			d.answer(w, result, err)
		})
	}
	mux.HandleFunc("/api/", func(w http.ResponseWriter, r *http.Request) {
		d.answer(w, nil, refuse(http.StatusNotFound, "the API has no %s %s: %s/openapi.yaml describes it", r.Method, r.URL.Path, apiPrefix[1:]))
	})
}

func (d *Dashboard) call(e endpoint, r *http.Request) (any, error) {
	user, err := d.authorize(r)
	if err != nil {
		return nil, err
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest(err)
	}
	if err := checkNames(q, e.query); err != nil {
		return nil, err
	}
	return e.serve(r, user)
}

// answer ignores the errors of writes. They mean that the client is gone.
func (d *Dashboard) answer(w http.ResponseWriter, result any, err error) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)) // counting may have used the server's time up
	if file, ok := result.(download); ok && err == nil {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Disposition", "attachment; filename="+file.name)
		_, _ = w.Write(file.content)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		code, text := d.explain(err)
		if code == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", "Bearer")
		}
		w.WriteHeader(code)
		result = map[string]string{"error": text}
	}
	_ = json.NewEncoder(w).Encode(result)
}

// reads makes an endpoint of a function that pages use, too.
func reads[T any](read func(context.Context, url.Values) (T, error)) func(*http.Request, User) (any, error) {
	return func(r *http.Request, _ User) (any, error) {
		q := r.URL.Query()
		if id := r.PathValue("id"); id != "" {
			q.Set("id", id)
		}
		return read(r.Context(), q)
	}
}

// whole ignores the partial results of a function.
func whole[T any](read func(context.Context, url.Values, func(T)) (T, error)) func(context.Context, url.Values) (T, error) {
	return func(ctx context.Context, q url.Values) (T, error) { return read(ctx, q, func(T) {}) }
}

// writes makes an endpoint that takes a JSON body. An empty body counts as {}.
func writes[T interface{ example() string }](write func(*http.Request, User, T) (any, error)) func(*http.Request, User) (any, error) {
	return func(r *http.Request, user User) (any, error) {
		var body T
		in := json.NewDecoder(r.Body)
		in.DisallowUnknownFields()
		if err := in.Decode(&body); err != nil && !errors.Is(err, io.EOF) {
			return nil, refuse(http.StatusBadRequest, "cannot read the body: %w; it should look like %s", err, body.example())
		}
		return write(r, user, body)
	}
}

type reason struct {
	Note string `json:"note"`
}

func (reason) example() string { return `{"note": "why"}` }

func (order) example() string {
	return `{"action": "retry", "filter": {"states": ["failed"], "since": "2026-11-30T16:00:00Z", "places": [{"shard": 2, "seq": 4711}]}}`
}

func (d *Dashboard) pauses(paused bool) func(*http.Request, User) (any, error) {
	return writes(func(r *http.Request, user User, why reason) (any, error) {
		changed, err := d.setPaused(r.Context(), r.PathValue("name"), paused, user, clean.Trim(why.Note))
		return map[string]bool{"changed": changed}, err
	})
}

func (d *Dashboard) readPayload(ctx context.Context, q url.Values) (download, error) {
	m, err := d.readMessage(ctx, q)
	if m.Hidden != "" {
		err = refuse(http.StatusForbidden, "%s", m.Hidden)
	}
	return download{m.ID.String() + ".bin", m.Payload}, err
}
