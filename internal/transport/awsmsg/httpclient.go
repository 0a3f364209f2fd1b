package awsmsg

import (
	"io"
	"net/http"
)

// This file works around a fault of the AWS SDK that loses answers on a busy machine.
//
// The SDK closes a request's body as soon as the head of the answer has arrived (smithy-go,
// transport/http/client.go). At that time, net/http may still be about to read the end of the
// body. The SDK's body then returns io.EOF from WriteTo, and io.Copy takes this for a failure.
// So net/http closes the connection before the answer is read: "deserialization failed … use of
// closed network connection".
//
// The SDK then repeats the request, though SQS has already executed it. Messages are sent
// twice, or they are hidden as if somebody had received them. Seen with smithy-go 1.28.9 and Go
// 1.26 under load.

// HTTPClient is the interface of the field HTTPClient in the SDK's options.
type HTTPClient interface {
	Do(*http.Request) (*http.Response, error)
}

// WrapHTTPClient returns a client that sends requests through inner. It hides the WriteTo method of their
// bodies. io.Copy then uses Read, where io.EOF is no failure. inner must not be nil.
func WrapHTTPClient(inner HTTPClient) HTTPClient { return httpClient{inner} }

type httpClient struct{ inner HTTPClient }

// Do implements HTTPClient.
func (c httpClient) Do(r *http.Request) (*http.Response, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return c.inner.Do(r)
	}
	plain := *r
	plain.Body = struct{ io.ReadCloser }{r.Body}
	return c.inner.Do(&plain)
}
