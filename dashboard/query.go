package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
)

// checkNames refuses unknown parameters. A misspelled filter would select too many messages.
func checkNames(q url.Values, known []string) error {
	for name, values := range q {
		if !slices.Contains(known, name) {
			return refuse(http.StatusBadRequest, "%q is not a parameter here: the parameters are %q", name, known)
		}
		if err := adminview.CheckRepeated(name, len(values)); err != nil {
			return refuse(http.StatusBadRequest, "the parameter %s: %w", name, err)
		}
	}
	return nil
}

// filter reads the filter in an address. more are the other parameters that the address may have.
func (d *Dashboard) filter(ctx context.Context, q url.Values, more ...string) (admin.Filter, error) {
	if err := checkNames(q, slices.Concat(adminview.FilterNames, more)); err != nil {
		return admin.Filter{}, err
	}
	text, err := adminview.FilterOf(q)
	if err != nil {
		return admin.Filter{}, badRequest(err)
	}
	var layout admin.Layout
	if text.Since != "" || text.Until != "" {
		if layout, err = d.admin.Layout(ctx); err != nil {
			return admin.Filter{}, err
		}
	}
	f, err := text.Parse(layout.Now, "")
	return f, cmp.Or(badRequest(err), d.store.maySearch(&f))
}

// paging reads the parameters after and limit.
func paging(q url.Values) (after *admin.Ref, limit int, err error) {
	after, err = adminview.ParseAfter(q.Get("after"))
	n, bad := number("limit", q.Get("limit"), admin.MaxLimit)
	if n == 0 {
		n = admin.DefaultLimit
	}
	return after, int(n), errors.Join(badRequest(err), bad)
}

// number reads a positive number. It returns 0 for an empty text.
func number(name, text string, most int64) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if text != "" && (err != nil || n < 1 || n > most) {
		return 0, refuse(http.StatusBadRequest, "%s: %q is not a number from 1 to %d", name, text, most)
	}
	return n, nil
}

func withoutEmpty(q url.Values) url.Values {
	q = maps.Clone(q)
	maps.DeleteFunc(q, func(_ string, values []string) bool { return strings.Join(values, "") == "" })
	return q
}

// address returns the relative address of a page. pairs are names and values that replace those in q.
func address(page string, q url.Values, pairs ...any) string {
	all := url.Values{}
	maps.Copy(all, q)
	for pair := range slices.Chunk(pairs, 2) {
		all.Set(fmt.Sprint(pair[0]), fmt.Sprint(pair[1]))
	}
	return strings.TrimSuffix(page+"?"+withoutEmpty(all).Encode(), "?")
}

func link(page string, pairs ...any) string { return address(page, nil, pairs...) }
