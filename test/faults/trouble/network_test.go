package trouble

import (
	"net/url"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/dbgate"
)

// What is between relay and server fails; the server is well, and applications
// reach it.
func TestNetwork(t *testing.T) {
	everyVersion(t, func(t *testing.T, version string) {
		var proxy *brokertest.Proxy
		w := newWorld(t, pgtest.ServerOf(t, version), func(url string) string {
			proxy = newProxy(t, url)
			return dbgate.At(t, url, proxy.Listen)
		})
		w.start(w.gate.URL)
		w.suffer([]trouble{
			{"accepts and answers nothing", func(w *world) func() {
				const hole = `{"name": "hole", "type": "timeout", "stream": "downstream", "attributes": {"timeout": 0}}`
				_, err := proxy.Toxics.AddToxicJson(strings.NewReader(hole))
				w.must(err)
				return func() { w.must(proxy.Toxics.RemoveToxic(w.t.Context(), "hole")) }
			}, "the database does not answer"},
			{"refuses", func(w *world) func() {
				proxy.Stop()
				return func() { w.must(proxy.Start()) }
			}, "the database does not answer"},
			// An address has moved: nobody says that the old connections are dead.
			{"connections are dead", func(w *world) func() { w.gate.Deaden(); return nil }, ""},
		})
	})
}

func newProxy(t *testing.T, database string) *brokertest.Proxy {
	t.Helper()
	u, err := url.Parse(database)
	if err != nil {
		t.Fatal(err)
	}
	return brokertest.NewProxy(t, u.Host)
}
