package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"
)

// firstOfNeighbour is the lowest number of a neighbour's message. Quiet messages count from 0.
const firstOfNeighbour = 100_000_000

// fairReceiver is the webhook of section fairness.
type fairReceiver struct {
	answerTime time.Duration
	status     int // for the neighbour's messages
	address    string
	server     *httptest.Server

	instant          atomic.Bool // while the messages of a replay are sent for the first time
	quiet, neighbour atomic.Int64
	answered         sync.Map // the time.Time of each quiet message, by its number
}

func (r *fairReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var n int
	body, err := io.ReadAll(request.Body)
	if err == nil {
		_, err = fmt.Sscanf(string(body), `{"n":"%d`, &n)
	}
	if !r.instant.Load() {
		time.Sleep(r.answerTime)
	}
	switch {
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case n < firstOfNeighbour:
		if _, again := r.answered.LoadOrStore(n, time.Now()); !again {
			r.quiet.Add(1)
		}
	case r.status != http.StatusOK:
		w.WriteHeader(r.status)
	default:
		r.neighbour.Add(1)
	}
}

// listen serves on a free port. After close, it serves on the same port again.
func (r *fairReceiver) listen() error {
	listener, err := net.Listen("tcp", cmp.Or(r.address, "127.0.0.1:0"))
	if err != nil {
		return err
	}
	r.server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: r}}
	r.server.Start()
	r.address = listener.Addr().String()
	return nil
}

// close ends all connections, and refuses new ones.
func (r *fairReceiver) close() { r.server.Close() }
