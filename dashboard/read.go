package dashboard

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"net/url"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/errortext"
)

// This file has the lists that the pages and the API share.

func (d *Dashboard) readGroups(ctx context.Context, q url.Values, show func(admin.Groups)) (admin.Groups, error) {
	f, err := d.filter(ctx, q)
	if err != nil {
		return admin.Groups{}, err
	}
	return d.admin.Groups(ctx, f, func(partial admin.Groups) bool { show(partial); return true })
}

func (d *Dashboard) readKeys(ctx context.Context, q url.Values) (admin.BlockedKeys, error) {
	if _, err := d.filter(ctx, q, "limit"); err != nil {
		return admin.BlockedKeys{}, err
	}
	_, limit, err := paging(q)
	if err != nil {
		return admin.BlockedKeys{}, err
	}
	return d.admin.BlockedKeys(ctx, admin.KeyQuery{Route: q.Get("route"), Key: q.Get("key"), Limit: limit})
}

type auditList struct {
	Entries []admin.Entry `json:"entries"`
	// Before is the parameter for the next page. It is 0 on the last one.
	Before int64 `json:"before,omitempty"`
}

func (d *Dashboard) readAudit(ctx context.Context, q url.Values) (list auditList, err error) {
	before, bad := number("before", q.Get("before"), math.MaxInt64)
	_, limit, err := paging(q)
	if err = cmp.Or(bad, err); err != nil {
		return list, err
	}
	if list.Entries, err = d.admin.Audit(ctx, before, limit); len(list.Entries) == limit {
		list.Before = list.Entries[limit-1].ID
	}
	return list, err
}

// entry is an audit entry with one page of the messages that its action has changed.
type entry struct {
	Entry    admin.Entry    `json:"entry"`
	Messages []admin.Change `json:"messages"`
	After    string         `json:"after,omitempty"`
}

func (d *Dashboard) readEntry(ctx context.Context, q url.Values) (e entry, err error) {
	id, bad := number("id", q.Get("id"), math.MaxInt64-1)
	after, limit, err := paging(q)
	if err = cmp.Or(bad, err); err != nil {
		return e, err
	}
	if e.Entry, err = d.admin.Entry(ctx, id); err != nil {
		return e, err
	}
	if f := e.Entry.Filter; f != nil && adminview.KindOf(f.States...).DiscardDeletes && e.Entry.Action == string(admin.Discard) {
		e.Messages = []admin.Change{}
		return e, nil
	}
	if e.Messages, err = d.admin.Changed(ctx, id, *cmp.Or(after, &admin.Ref{}), limit); len(e.Messages) == limit && e.Entry.Count > int64(limit) {
		e.After = adminview.After(&e.Messages[limit-1].Ref)
	}
	return e, err
}

type checkList struct {
	Checks []Check `json:"checks"`
}

func (d *Dashboard) readChecks(ctx context.Context, _ url.Values) (checkList, error) {
	if d.config.Doctor == nil {
		return checkList{}, refuse(http.StatusNotFound, "this dashboard has no checks: run postrider doctor")
	}
	checks, err := d.config.Doctor(ctx)
	if len(d.config.HidePayloads) > 0 {
		checks = slices.Clone(checks)
		for i := range checks {
			checks[i].Text = errortext.HideReceiversWords(checks[i].Text)
		}
	}
	return checkList{checks}, err
}

// Level returns the checks with a level, named by their labels for people.
func (l checkList) Level(level string) (checks []Check) {
	for _, c := range l.Checks {
		if c.Level == level {
			c.Name = adminview.CheckLabel(c.Name)
			checks = append(checks, c)
		}
	}
	return checks
}
