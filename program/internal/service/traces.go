package service

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"golang.org/x/time/rate"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/version"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/tracing"
)

const (
	// A span with all its links has about 50 kB in a request, and twice that in memory. So a request
	// stays below gRPC's limit of 4 MiB, and a collector that is away costs about 50 MB.
	spansPerRequest, spansWaiting = 64, 512
	// lastSpansTimeout is how long a stop waits for the collector.
	lastSpansTimeout = 2 * time.Second
)

// traces sends the relay's spans. With nil, its methods do nothing.
type traces struct{ provider *sdk.TracerProvider }

// startTraces returns nil, and sets nothing up, unless OpenTelemetry's variables ask for traces.
//
// A wrong variable is only a warning. Platforms set these variables for all programs, and messages
// matter more than traces.
func startTraces(ctx context.Context, logger *slog.Logger, ownsGlobals bool) *traces {
	exporter, err := spanExporter(ctx, ownsGlobals)
	if err != nil {
		logger.Warn("no traces are sent; messages are not affected", "error", display.Error(err),
			"fix", "correct the OTEL_ variable that the error names")
	}
	if exporter == nil {
		return nil
	}
	if ownsGlobals {
		seldom := rate.Sometimes{Interval: time.Minute}
		otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
			seldom.Do(func() {
				logger.Warn("cannot send traces; messages are not affected", "error", display.Error(err),
					"fix", "check the collector and OTEL_EXPORTER_OTLP_ENDPOINT")
			})
		}))
	}
	_, endpoint := otlpVariable("ENDPOINT")
	logger.Info("the relay sends traces", "endpoint", cmp.Or(endpoint, "localhost"))
	return &traces{newProvider(ctx, exporter, logger)}
}

// add makes the routes record spans, with more attributes.
func (t *traces) add(routes []relay.Route, more ...attribute.KeyValue) {
	if t == nil {
		return
	}
	for i, r := range routes {
		attributes := append([]attribute.KeyValue{attribute.String("postrider.route", r.Name)}, more...)
		routes[i].Publisher = tracing.Publisher(r.Publisher, tracing.Config{Provider: t.provider, Attributes: attributes})
	}
}

// stop sends the last spans.
func (t *traces) stop(ctx context.Context) {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSpansTimeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		otel.Handle(err)
	}
}

func otelVariable(name string) string { return clean.Trim(os.Getenv("OTEL_" + name)) }

// otlpVariable returns a setting of the exporter. The variable for traces wins over the general one.
func otlpVariable(setting string) (name, value string) {
	for _, name = range []string{"EXPORTER_OTLP_TRACES_" + setting, "EXPORTER_OTLP_" + setting} {
		if value = otelVariable(name); value != "" {
			break
		}
	}
	return "OTEL_" + name, value
}

// spanExporter returns nil if traces are off. The exporters read all other variables themselves.
func spanExporter(ctx context.Context, ownsGlobals bool) (sdk.SpanExporter, error) {
	kind := strings.ToLower(otelVariable("TRACES_EXPORTER"))
	name, endpoint := otlpVariable("ENDPOINT")
	switch {
	case strings.EqualFold(otelVariable("SDK_DISABLED"), "true"), kind == "none", kind == "" && endpoint == "":
		return nil, nil
	case kind != "" && !strings.Contains(kind, "otlp"):
		return nil, errors.New("OTEL_TRACES_EXPORTER must be otlp or none")
	}
	protocolName, protocol := otlpVariable("PROTOCOL")
	protocol = strings.ToLower(protocol)
	forHTTP := []otlptracehttp.Option{otlptracehttp.WithProxy(beforeRequest(contract.IsSingleRun(ctx)))}
	var forGRPC []otlptracegrpc.Option
	address, isAddress := grpcURL(endpoint)
	switch u, err := url.Parse(endpoint); {
	case endpoint == "":
	case isAddress && (protocol == "" || protocol == "grpc"):
		protocol, forGRPC = "grpc", append(forGRPC, otlptracegrpc.WithEndpointURL(address))
	case err != nil, u.Host == "", u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("%s must be a URL such as http://collector:4318, or host:port for grpc, without quotation marks", name)
	case u.User != nil: // the exporters would drop it
		return nil, fmt.Errorf("%s must have no user or password: put the login into OTEL_EXPORTER_OTLP_HEADERS", name)
	case u.Scheme == "https": // the exporters would let INSECURE win, against OpenTelemetry's specification
		if name == "OTEL_EXPORTER_OTLP_ENDPOINT" {
			u = u.JoinPath("v1/traces")
		}
		forHTTP = append(forHTTP, otlptracehttp.WithEndpointURL(u.String()))
		forGRPC = append(forGRPC, otlptracegrpc.WithEndpointURL(endpoint))
	}
	if name, file := otlpVariable("CERTIFICATE"); file != "" { // the exporters would fall back to the system's CAs
		if pem, err := os.ReadFile(file); err != nil || !x509.NewCertPool().AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s must name a readable PEM file with CA certificates", name)
		}
	}
	if ownsGlobals {
		otel.SetLogger(logr.Discard()) // it would print malformed headers, which hold secrets
	}
	switch cmp.Or(protocol, "http/protobuf") {
	case "http/protobuf":
		return orNone(otlptracehttp.New(ctx, forHTTP...))
	case "grpc":
		return orNone(otlptracegrpc.New(ctx, forGRPC...))
	}
	return nil, fmt.Errorf("%s must be http/protobuf or grpc", protocolName)
}

// grpcURL returns the URL for an endpoint of the form host:port, which only gRPC has. The exporter
// would ignore such an endpoint if the host is an IP address.
func grpcURL(endpoint string) (address string, ok bool) {
	u, err := url.Parse("https://" + endpoint)
	if err != nil || u.Host != endpoint || u.Hostname() == "" || u.Port() == "" {
		return "", false
	}
	if _, insecure := otlpVariable("INSECURE"); strings.EqualFold(insecure, "true") {
		u.Scheme = "http"
	}
	return u.String(), true
}

// beforeRequest returns the function that chooses the usual proxy. It is the only hook into the
// exporter's requests: with another client, the exporter would ignore the variables for TLS.
func beforeRequest(singleRun bool) otlptracehttp.HTTPTransportProxyFunc {
	return func(r *http.Request) (*url.URL, error) {
		if r.Response != nil { // spans and API keys would go to another address, perhaps without TLS
			return nil, errors.New("a redirect is never followed: set the endpoint to the collector's own address")
		}
		r.Close = singleRun // the exporter never closes idle connections
		return http.ProxyFromEnvironment(r)
	}
}

// orNone keeps a nil pointer out of the interface.
func orNone[E sdk.SpanExporter](exporter E, err error) (sdk.SpanExporter, error) {
	if err != nil {
		return nil, err
	}
	return exporter, nil
}

func newProvider(ctx context.Context, exporter sdk.SpanExporter, logger *slog.Logger) *sdk.TracerProvider {
	number, _, _ := version.Build()
	self, err := resource.New(ctx, resource.WithAttributes(semconv.ServiceName("postrider"), semconv.ServiceVersion(number)),
		resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil { // self has the other attributes
		logger.Warn("some attributes of traces are left out", "fix", "write OTEL_RESOURCE_ATTRIBUTES as key=value,key=value")
	}
	limits := sdk.NewSpanLimits()
	if otelVariable("SPAN_LINK_COUNT_LIMIT") == "" {
		limits.LinkCountLimit = tracing.MaxLinks
	}
	var sizes []sdk.BatchSpanProcessorOption
	if otelVariable("BSP_MAX_QUEUE_SIZE")+otelVariable("BSP_MAX_EXPORT_BATCH_SIZE") == "" {
		sizes = append(sizes, sdk.WithMaxQueueSize(spansWaiting), sdk.WithMaxExportBatchSize(spansPerRequest))
	}
	return sdk.NewTracerProvider(sdk.WithResource(self), sdk.WithRawSpanLimits(limits), sdk.WithBatcher(exporter, sizes...))
}
