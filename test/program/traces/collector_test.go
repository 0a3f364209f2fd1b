// Package traces follows messages from an application through relay and broker to a consumer, and
// checks the spans that an OTLP collector gets.
package traces

import (
	"context"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	service "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// span has the attributes of a span and of its resource as text.
type span struct {
	*otlp.Span
	schema string
	is     map[string]string
}

func (s span) linksTo(id string) bool {
	return slices.ContainsFunc(s.Links, func(l *otlp.Span_Link) bool { return hex.EncodeToString(l.SpanId) == id })
}

// collector takes spans over HTTP and gRPC.
type collector struct {
	service.UnimplementedTraceServiceServer
	http, https, grpc string // its URLs
	authority         string // the file with the certificate of https

	mu    sync.Mutex
	spans []span
}

func newCollector(t *testing.T) *collector {
	c := &collector{}
	web := httptest.NewServer(c)
	t.Cleanup(web.Close)
	secure := httptest.NewTLSServer(c)
	t.Cleanup(secure.Close)
	c.authority = filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(c.authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	service.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(l) }() // it returns nil after Stop
	t.Cleanup(server.Stop)
	c.http, c.https, c.grpc = web.URL, secure.URL, "http://"+l.Addr().String()
	return c
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/moved/v1/traces" {
		http.Redirect(w, r, c.http+"/v1/traces", http.StatusTemporaryRedirect)
		return
	}
	var request service.ExportTraceServiceRequest
	body, err := io.ReadAll(r.Body)
	if err != nil || r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	_, _ = c.Export(r.Context(), &request) // it cannot fail
}

func (c *collector) Export(_ context.Context, r *service.ExportTraceServiceRequest) (*service.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range r.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, s := range scope.Spans {
				is := map[string]string{}
				for _, a := range slices.Concat(resource.Resource.Attributes, s.Attributes) {
					is[a.Key] = a.Value.GetStringValue()
					if n, ok := a.Value.Value.(*common.AnyValue_IntValue); ok {
						is[a.Key] = fmt.Sprint(n.IntValue)
					}
				}
				c.spans = append(c.spans, span{s, scope.SchemaUrl, is})
			}
		}
	}
	return &service.ExportTraceServiceResponse{}, nil
}

// of returns the spans of an operation.
func (c *collector) of(operation string) []span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.spans), func(s span) bool { return s.is["messaging.operation.type"] != operation })
}

// provider returns a provider for the test's own process.
func (c *collector) provider(t *testing.T) *sdk.TracerProvider {
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL(c.http+"/v1/traces"), otlptracehttp.WithTimeout(programs.Patience))
	must(t, err)
	p := sdk.NewTracerProvider(sdk.WithSyncer(exporter))
	t.Cleanup(func() { must(t, p.Shutdown(context.Background())) })
	return p
}
