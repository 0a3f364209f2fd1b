package demo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/examples/orders/order"
	"github.com/postrider/postrider/examples/orders/page"
	"github.com/postrider/postrider/internal/backoff"
)

const (
	// placers is how many clients place orders at the same time.
	placers = 8
	// customers is among how many customers the orders are spread.
	customers      = 25
	requestTimeout = 30 * time.Second
	// placeTries is how often a client sends an order that the service could not store.
	placeTries = 5
)

// request is what a client asks for.
type request struct {
	CustomerID  string `json:"customerId"`
	AmountCents int64  `json:"amountCents"`
	key         string // its Idempotency-Key; empty: a new one
}

// numbered is the i-th request of many, counted from 1.
func numbered(i int) request {
	return request{CustomerID: fmt.Sprintf("c%d", 1+i%customers), AmountCents: int64(100 + (i*977)%50_000)}
}

// place places n orders over HTTP, as clients of the shop do, and returns their
// ids in no order.
func place(ctx context.Context, url string, n int, what func(i int) request) ([]string, error) {
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: placers}}
	defer client.CloseIdleConnections()
	group, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	var mu sync.Mutex
	var ids []string
	for range min(placers, n) {
		group.Go(func() error {
			for ctx.Err() == nil {
				i := int(next.Add(1))
				if i > n {
					return nil
				}
				id, err := placeOne(ctx, client, url, what(i))
				if err != nil {
					return fmt.Errorf("place order %d of %d: %w", i, n, err)
				}
				mu.Lock()
				ids = append(ids, id)
				mu.Unlock()
			}
			return ctx.Err()
		})
	}
	return ids, group.Wait()
}

// errBusy means that the service could not store the order for now.
var errBusy = errors.New("the order service is busy")

// placeOne places an order. If the service could not store it, as can happen while the disk is
// busy, placeOne sends it again with the same key. So there is never a second order.
func placeOne(ctx context.Context, client *http.Client, url string, what request) (id string, err error) {
	body, err := json.Marshal(what)
	if err != nil {
		return "", err
	}
	var pause backoff.Backoff
	key := cmp.Or(what.key, uuid.NewString())
	for try := 1; ; try++ {
		id, err := send(ctx, client, url, key, body)
		if !errors.Is(err, errBusy) || try == placeTries || !pause.Sleep(ctx) {
			return id, err
		}
	}
}

// formNames turns the fields of a request into those of the page's form.
var formNames = strings.NewReplacer("customerId", "the customer", "amountCents", "the amount")

func send(ctx context.Context, client *http.Client, url, key string, body []byte) (id string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/orders", bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", key)
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	answer, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return "", err
	}
	switch response.StatusCode {
	case http.StatusCreated:
		var placed order.Order
		err := json.Unmarshal(answer, &placed)
		return placed.ID, err
	case http.StatusBadRequest:
		var problem struct{ Detail string }
		if err := json.Unmarshal(answer, &problem); err == nil {
			return "", &page.Refusal{Detail: formNames.Replace(problem.Detail)}
		}
	}
	err = fmt.Errorf("the order service answered %s: %s", response.Status, answer)
	if response.StatusCode >= http.StatusInternalServerError {
		err = fmt.Errorf("%w: %w", errBusy, err)
	}
	return "", err
}

// placeForPage is page.Config.Place. Equal requests lead to equal keys, so the order service
// places their orders once.
func (s *shop) placeForPage(ctx context.Context, r page.Request) (id string, err error) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", r))
	ids, err := place(ctx, s.url(), r.Orders, func(i int) request {
		return request{CustomerID: r.Customer, AmountCents: r.AmountCents, key: fmt.Sprintf("%x-%d", sum[:16], i)}
	})
	if err != nil {
		return "", err
	}
	return ids[len(ids)-1], nil
}
