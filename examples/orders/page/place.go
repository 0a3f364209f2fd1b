package page

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/examples/orders/web"
)

const (
	// maxForm is how many bytes a form may have.
	maxForm = 16 << 10
	// maxPlacing is how many requests may place orders at the same time.
	maxPlacing = 4
	// maxAtOnce is how many orders one request may place.
	maxAtOnce = 100
)

// defaultForm is what the form for a new order contains at first.
var defaultForm = form{Customer: "ada", Amount: "49.99"}

// Request is what a visitor asks for with the form.
type Request struct {
	Orders      int
	Customer    string
	AmountCents int64
	// Press identifies the press of the button. An equal Request must place no more orders.
	Press string
}

// place places one order, or many.
func (p *Page) place(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := r.ParseForm(); err != nil {
		(&web.Problem{Status: http.StatusBadRequest, Detail: "the form cannot be read, or is too large"}).ServeHTTP(w, r)
		return
	}
	entered := form{Customer: r.PostForm.Get("customer"), Amount: r.PostForm.Get("amount")}
	answer, status := p.tryPlacing(r.Context(), r.PostForm.Get("orders"), cmp.Or(r.PostForm.Get("press"), rand.Text()), entered)
	if partial(r) {
		p.show(w, r, status, "placed", answer)
		return
	}
	d := p.data()
	d.Form, d.Placed = entered, answer
	p.show(w, r, status, "page.html", d)
}

func (p *Page) tryPlacing(ctx context.Context, orders, press string, entered form) (placed, int) {
	n, err := strconv.Atoi(orders)
	if err != nil || n < 1 || n > maxAtOnce {
		return placed{Error: fmt.Sprintf("the number of orders must be from 1 to %d.", maxAtOnce)}, http.StatusBadRequest
	}
	cents, err := parseMoney(entered.Amount)
	if err != nil {
		return placed{Error: err.Error() + "."}, http.StatusBadRequest
	}
	select {
	case p.placer <- struct{}{}:
		defer func() { <-p.placer }()
	default:
		return placed{Error: "others are placing orders just now; try again."}, http.StatusServiceUnavailable
	}
	begin := time.Now()
	id, err := p.config.Place(ctx, Request{Orders: n, Customer: entered.Customer, AmountCents: cents, Press: press})
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return placed{Error: refusal.Detail + "."}, http.StatusBadRequest
	}
	if err != nil {
		p.log.ErrorContext(ctx, "orders could not be placed", "orders", n, "error", err)
		return placed{Error: "the order service did not take it; the log says why."}, http.StatusBadGateway
	}
	if n == 1 {
		return placed{Text: "Placed, and committed with its event:", ID: id}, http.StatusOK
	}
	return placed{Text: fmt.Sprintf("%d orders placed over HTTP in %d ms.", n, time.Since(begin).Milliseconds())}, http.StatusOK
}

// thousands matches an amount whose commas separate thousands, as the page writes it.
var thousands = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{3})+(\.\d*)?$`)

// parseMoney reads an amount such as 49.99, 49,99, 1,234.56 or 5 as cents.
func parseMoney(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if thousands.MatchString(text) {
		text = strings.ReplaceAll(text, ",", "")
	}
	text = strings.ReplaceAll(text, ",", ".")
	whole, fraction, _ := strings.Cut(text, ".")
	cents, err := strconv.ParseInt(whole+(fraction + "00")[:2], 10, 64)
	if err != nil || len(fraction) > 2 || cents <= 0 || strings.ContainsAny(text, "+-") {
		return 0, errors.New("the amount must be a number such as 49.99")
	}
	return cents, nil
}
