package dashboard

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/phrase"
)

// message is everything about one message.
type message struct {
	adminview.Message
	// Hidden says why the payload and the header values are left out. It is empty if they are not.
	Hidden string `json:"hidden,omitempty"`
	// SameID has the places of other messages with the id that was asked for.
	SameID  []admin.Place `json:"same_id,omitempty"`
	History admin.History `json:"history"`
	// HistoryError says why the history could not be read.
	HistoryError string `json:"history_error,omitempty"`
}

// readMessage reads the message whose id or place is the parameter id. No other function gives
// payloads to pages or to the API.
func (d *Dashboard) readMessage(ctx context.Context, q url.Values) (m message, err error) {
	id, place, err := adminview.ParseMessage(clean.Trim(q.Get("id")))
	if err != nil {
		return m, badRequest(err)
	}
	all := make([]admin.Detail, 1)
	if place.Seq > 0 {
		all[0], err = d.admin.ShowPlace(ctx, place)
	} else {
		all, err = d.admin.Show(ctx, id)
	}
	if err != nil {
		return m, err
	}
	detail := &all[0]
	m.Message = adminview.MessageOf(detail)
	if m.History, err = d.admin.History(ctx, detail); err != nil {
		_, m.HistoryError = d.explain(err)
	}
	var on []string
	for _, r := range m.Routes {
		on = append(on, r.Route)
	}
	if detail.Timer == nil { // Show returns either timers or messages
		m.Hidden = d.store.rule(ctx)(detail.Place, m.Topic, on...)
		for _, other := range all[1:] {
			m.SameID = append(m.SameID, other.Place)
		}
	} else if len(d.config.HidePayloads) > 0 {
		m.Hidden = timersHidden
	}
	if m.Hidden != "" {
		m.hide()
	}
	return m, nil
}

// Handle returns what names the message in an address.
func (m message) Handle() string { return referenceOrID(m.Place, m.ID) }

// Erased reports whether an operator has erased the message.
func (m message) Erased() bool { return m.Expires.Equal(stored.ErasedExpires) }

// ReplaceInOrder is the advice for a message that blocks its key.
func (message) ReplaceInOrder() string { return adminview.ReplaceInOrder }

// hide removes the payload, the header values and what errors could quote of them.
func (m *message) hide() {
	names := map[string]string{}
	for name := range m.Headers {
		names[name] = ""
	}
	m.Payload, m.PayloadText, m.Headers = []byte{}, nil, names
	for i := range m.Routes {
		r := &m.Routes[i]
		r.Error = errortext.HideError(r.Wait.Reason, r.Error)
	}
	for i := range m.History.Attempts {
		a := &m.History.Attempts[i]
		a.Error = errortext.HideError(waits.None, a.Error)
	}
}

// shownPayload is the maximum number of bytes of a payload on a page.
const shownPayload = 32 << 10

// payload is a payload as a page shows it.
type payload struct {
	Forms      []string // the forms that fit, the best first
	Form, Text string
	Cut        bool
}

// Show returns the payload as "JSON", "text" or "hex". If that form does not fit, it takes the best.
func (m message) Show(form string) payload {
	part := m.Payload[:min(len(m.Payload), shownPayload)]
	p := payload{Forms: []string{"hex", "text"}, Form: form, Cut: len(part) < len(m.Payload)}
	text := string(part)
	if p.Cut && m.PayloadText != nil {
		text = strings.ToValidUTF8(text, "") // the cut may be inside a character
	}
	if adminview.IsText([]byte(text)) {
		slices.Reverse(p.Forms)
	}
	// Indent does not decode numbers, so they stay exact. Deep nesting makes its result huge.
	var indented bytes.Buffer
	if !p.Cut && bytes.Count(part, []byte("["))+bytes.Count(part, []byte("{")) <= 1000 && json.Indent(&indented, part, "", "  ") == nil {
		p.Forms = []string{"JSON", "text", "hex"}
	}
	if !slices.Contains(p.Forms, form) {
		p.Form = p.Forms[0]
	}
	switch p.Form {
	case "JSON":
		text = indented.String()
	case "hex":
		text = hex.Dump(part)
	}
	p.Text = phrase.Escape(text, "\n\t")
	return p
}

// Receipt returns the message's receipt on a route, or nil.
func (m message) Receipt(route string) *admin.Receipt {
	if i := slices.IndexFunc(m.History.Receipts, func(r admin.Receipt) bool { return r.Route == route }); i >= 0 {
		return &m.History.Receipts[i]
	}
	return nil
}
