package target

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/postrider/postrider/internal/connect/netconn"
)

// BuiltIn starts a stand-in for a broker, on loopback. Relays publish to stdout:, and Output posts
// each line to it. So there is a network that can fail, and an acknowledgement that can get lost.
func BuiltIn() (*Target, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start the built-in broker: %w", err)
	}
	payloads, path, mux := make(chan string), "/"+rand.Text(), http.NewServeMux()
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var line struct {
			Payload string `json:"payload_text"`
		}
		if err := json.NewDecoder(r.Body).Decode(&line); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		select {
		case payloads <- line.Payload:
		case <-r.Context().Done():
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	server := &http.Server{Handler: mux}
	go server.Serve(listener) // until Delete
	return &Target{
		To: "stdout:", About: "the built-in stand-in for a broker", Sink: "http://" + listener.Addr().String() + path,
		Read: func(ctx context.Context, got func([]byte)) error {
			select {
			case payload := <-payloads:
				got([]byte(payload))
			case <-ctx.Done():
			}
			return nil
		},
		Delete: func(context.Context) error { return server.Close() },
	}, nil
}

// Output returns a writer that posts each write to a Target's Sink, by the detour.
func Output(sink string) io.Writer {
	return &poster{sink, &http.Transport{DialContext: netconn.Detour, ResponseHeaderTimeout: 5 * time.Second}}
}

// poster uses no http.Client, whose errors would show the secret path.
type poster struct {
	sink      string
	transport *http.Transport
}

func (p *poster) Write(line []byte) (int, error) {
	req, err := http.NewRequest(http.MethodPost, p.sink, bytes.NewReader(line))
	if err != nil {
		return 0, err
	}
	answer, err := p.transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("the built-in broker answered %s", answer.Status)
	}
	return len(line), nil
}
