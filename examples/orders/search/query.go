package search

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
)

// Order is an order that was found.
type Order struct {
	OrderID     string `json:"orderId"`
	CustomerID  string `json:"customerId"` // at most MaxShown characters of it
	AmountCents int64  `json:"amountCents"`
	CreatedAt   string `json:"createdAt"` // event.TimeLayout
}

// Result is what a search found.
type Result struct {
	// Total is how many orders match.
	Total uint64 `json:"total"`
	// Orders are the best of them, and of equally good ones the newest.
	Orders []Order `json:"orders"`
}

// MaxShown is how many characters of a customer's id a result shows.
const MaxShown = 1000

// searchTimeout bounds a search.
const searchTimeout = 5 * time.Second

// wholeMatches ranks by what matches: the order's id, the whole customer, the amount, and last the
// customer's words.
const wholeMatches = `
	SELECT number, 8, 0 FROM orders WHERE id = :id
	UNION ALL
	SELECT number, 4, 0 FROM orders WHERE customer IN (:text, :trimmed)
	UNION ALL
	SELECT number, 2, 0 FROM orders WHERE amount_cents = :cents
	UNION ALL
	SELECT rowid, 1, rank FROM words WHERE words MATCH :tokens`

// partialMatches finds the end of an id, its beginning, and the beginning of the customer's last word.
const partialMatches = `
	SELECT number, 4, 0 FROM orders WHERE length(:part) = 8 AND substr(id, -8) = :part
	UNION ALL
	SELECT number, 2, 0 FROM orders WHERE id >= :part AND id < :part || 'g'
	UNION ALL
	SELECT rowid, 1, rank FROM words WHERE words MATCH :tokens || '*'`

// selectBest takes one of these. Among equals, FTS5's rank puts the customer with the fewest other words first.
const selectBest = `
WITH matches (number, weight, rank) AS (%s)
SELECT id, customer, amount_cents, created_at, count(*) OVER ()
FROM matches JOIN orders USING (number)
GROUP BY number
ORDER BY sum(weight) DESC, min(rank), created_at DESC, id
LIMIT :limit`

// partOfID matches what may be one. The demo's page shows an id as "…" and its last eight digits.
var partOfID = regexp.MustCompile(`^[0-9a-f][0-9a-f-]{3,}$`)

// noTokens is the empty phrase, which matches nothing. An empty query would be a syntax error.
const noTokens = `""`

// Search finds orders by their id, by the customer's id (as a whole, or all of
// its words that are given, in any order and case), and by the amount (4999, or
// 49.99), and returns at most limit of them. If none matches, it takes the text
// for the beginning of an id or a word, or for an id's last eight digits. There is no query language: every
// text can be searched for, and is searched for as it is.
func (s *Service) Search(ctx context.Context, text string, limit int) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	result, err := s.query(ctx, wholeMatches, text, limit)
	if err == nil && result.Total == 0 {
		result, err = s.query(ctx, partialMatches, text, limit)
	}
	if err != nil {
		return Result{}, fmt.Errorf("search: %w", err)
	}
	return result, nil
}

func (s *Service) query(ctx context.Context, matches, text string, limit int) (Result, error) {
	trimmed := strings.TrimSpace(text)
	id, err := uuid.Parse(trimmed)
	isID := err == nil
	cents, isAmount := parseAmount(trimmed)
	part := strings.ToLower(strings.TrimPrefix(trimmed, "…"))
	rows, err := s.reader.QueryContext(ctx, fmt.Sprintf(selectBest, matches),
		sql.Named("part", sql.NullString{String: part, Valid: partOfID.MatchString(part)}),
		sql.Named("id", sql.NullString{String: id.String(), Valid: isID}),
		sql.Named("text", text),
		sql.Named("trimmed", trimmed),
		sql.Named("cents", sql.NullInt64{Int64: cents, Valid: isAmount}),
		sql.Named("tokens", cmp.Or(tokens(text), noTokens)),
		sql.Named("limit", limit),
	)
	if err != nil {
		return Result{}, err
	}
	defer rows.Close()
	result := Result{Orders: []Order{}}
	for rows.Next() {
		var o Order
		if err := rows.Scan(&o.OrderID, &o.CustomerID, &o.AmountCents, &o.CreatedAt, &result.Total); err != nil {
			return Result{}, err
		}
		o.CustomerID = shorten(o.CustomerID)
		result.Orders = append(result.Orders, o)
	}
	return result, rows.Err()
}

// Count is how many orders the index has.
func (s *Service) Count() (uint64, error) {
	var n uint64
	if err := s.reader.QueryRow(`SELECT count(*) FROM orders`).Scan(&n); err != nil {
		return 0, fmt.Errorf("search: count the orders: %w", err)
	}
	return n, nil
}

// parseAmount reads cents (4999), or an amount with two digits after the point
// (49.99, or 1,234.56).
func parseAmount(text string) (cents int64, ok bool) {
	if whole, fraction, found := strings.Cut(text, "."); found {
		if len(fraction) != 2 || whole == "" {
			return 0, false
		}
		text = strings.ReplaceAll(whole, ",", "") + fraction
	}
	n, err := strconv.ParseUint(text, 10, 63)
	return int64(n), err == nil
}

// shorten cuts a customer's id to MaxShown characters.
func shorten(customer string) string {
	runes := []rune(customer)
	if len(runes) <= MaxShown {
		return customer
	}
	return string(runes[:MaxShown-1]) + "…"
}
