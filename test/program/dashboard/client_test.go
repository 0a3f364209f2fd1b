// Package dashboard_test uses the dashboard over HTTP, on real databases. test/program/browser looks at it.
package dashboard_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// description is openapi.yaml. Here it allows no field that it does not name.
var description = sync.OnceValues(func() (*openapi3.T, error) {
	loader := openapi3.NewLoader()
	doc, err := loader.LoadFromFile("../../../dashboard/openapi.yaml")
	if err != nil {
		return nil, err
	}
	for _, schema := range doc.Components.Schemas {
		schema.Value.WithoutAdditionalProperties()
	}
	return doc, doc.Validate(loader.Context)
})

type client struct {
	testing.TB
	url     string
	token   string // empty: it sends none
	browser *http.Client
	worked  map[string]bool // the operations that have answered with 200
}

func newClient(t testing.TB, url string) *client {
	return &client{t, url, programs.Token, http.DefaultClient, map[string]bool{}}
}

func (c *client) ok(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *client) do(method, path, body string) (code int, answer string) {
	c.Helper()
	r, err := http.NewRequestWithContext(c.Context(), method, c.url+path, strings.NewReader(body))
	c.ok(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded") // as forms and curl send it
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.browser.Do(r)
	c.ok(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	c.ok(err)
	return response.StatusCode, string(text)
}

// api makes a request such as "GET /audit/{1}?limit=5". It checks the answer against the description,
// and that it has the code and the texts.
func (c *client) api(request, body string, code int, texts ...string) string {
	c.Helper()
	method, address, _ := strings.Cut(request, " ")
	got, answer := c.do(method, "api/v1"+strings.NewReplacer("{", "", "}", "").Replace(address), body)
	if got != code || lacks(answer, texts) != nil {
		c.Fatalf("%s: %d %.2000s\nwant %d %q", request, got, answer, code, texts)
	}
	doc, err := description()
	c.ok(err)
	path, _, _ := strings.Cut(address, "?")
	op := doc.Paths.Find(path).GetOperation(method)
	response := op.Responses.Default()
	if code == http.StatusOK {
		response, c.worked[op.OperationID] = op.Responses.Status(code), true
		if body != "" {
			c.fits(op.RequestBody.Value.Content, body)
		}
	}
	c.fits(response.Value.Content, answer)
	return answer
}

func (c *client) fits(content openapi3.Content, text string) {
	c.Helper()
	if media := content.Get("application/json"); media != nil {
		c.ok(media.Schema.Value.VisitJSON(decode[any](c, text)))
	}
}

func decode[T any](c *client, text string) (v T) {
	c.Helper()
	c.ok(json.Unmarshal([]byte(text), &v))
	return v
}

func lacks(text string, parts []string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is not in %s", part, text)
		}
	}
	return nil
}

// await repeats a request of the API until its answer has the texts.
func (c *client) await(request string, texts ...string) (answer string) {
	c.Helper()
	programs.Eventually(c, request, nil, func() error { answer = c.api(request, "", 200); return lacks(answer, texts) })
	return answer
}

// page loads a page until it has the code and the texts.
func (c *client) page(path string, code int, texts ...string) (page string) {
	c.Helper()
	programs.Eventually(c, "page "+path, nil, func() error {
		got, text := c.do("GET", path, "")
		page = html.UnescapeString(text)
		return cmp.Or(lacks(page, texts), programs.Unless(got == code, "code %d, want %d", got, code))
	})
	return page
}

// prepare returns the path of an action that is ready, and has the texts.
func (c *client) prepare(order string, texts ...string) string {
	c.Helper()
	path := "/actions/{" + decode[struct{ ID string }](c, c.api("POST /actions", order, 200)).ID + "}"
	c.ok(lacks(c.await("GET "+path, `"state":"ready"`), texts))
	return path
}
