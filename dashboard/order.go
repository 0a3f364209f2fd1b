package dashboard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
)

// order says what an action is to do.
type order struct {
	Action         admin.Action `json:"action"`
	Filter         admin.Filter `json:"filter"`
	Force          bool         `json:"force"`
	SendEarly      bool         `json:"now,omitempty"`
	IncludeExpired bool         `json:"include_expired,omitempty"`
}

func (o order) request(dryRun bool) admin.Request {
	return admin.Request{
		Action: o.Action, Filter: o.Filter, Force: o.Force, SendEarly: o.SendEarly, IncludeExpired: o.IncludeExpired,
		DryRun: dryRun, Wide: len(o.Filter.States) > 0,
	}
}

// orderBody is an order in an API request.
type orderBody struct {
	order
	Strict strictFilter `json:"filter"`
}

func (b orderBody) checked() order {
	b.Filter = admin.Filter(b.Strict)
	return b.order
}

// strictFilter rejects null, empty and repeated fields, which encoding/json would silently drop.
type strictFilter admin.Filter

func (f *strictFilter) UnmarshalJSON(text []byte) error {
	in := json.NewDecoder(bytes.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode((*admin.Filter)(f)); err != nil {
		return err
	}
	// The text is a valid object or null, so reading it again cannot fail.
	in = json.NewDecoder(bytes.NewReader(text))
	_, _ = in.Token()
	for seen := map[string]bool{}; in.More(); {
		token, _ := in.Token()
		name := strings.ToLower(fmt.Sprint(token))
		var value any
		_ = in.Decode(&value)
		switch list, isList := value.([]any); {
		case seen[name]:
			return fmt.Errorf("filter.%s: %w", name, admintext.ErrRepeated)
		case len(f.IDs)+len(f.Places) > 0: // the messages are named, so a client may send its unset fields
		case value == nil, name == "until" && f.Until.IsZero(), isList && len(list) == 0, value == "" && name != "key" && name != "cause_text":
			return fmt.Errorf("filter.%s: %w", name, admintext.ErrEmpty)
		}
		seen[name] = true
	}
	return nil
}
