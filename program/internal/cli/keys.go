package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/texts"
)

type keysCommand struct {
	adminFlags
	Route string `placeholder:"NAME" help:"Only on this route."`
	Key   string `placeholder:"KEY" help:"Only this key."`
	Limit int    `default:"50" placeholder:"N" help:"Maximum number of results (default: 50)."`
	Wide  bool   `help:"Print long keys and errors in full."`
}

func (*keysCommand) Help() string {
	return `A key is blocked while its messages wait for an earlier one, the HEAD. The longest wait is listed first. To unblock a key, pass its HEAD to retry, release or discard.

Hot keys and tenants follow, as reported by the running relays.

Examples:

  postrider keys
  postrider keys --route orders --json`
}

func (k *keysCommand) Run(p *process, ctx context.Context) error {
	if err := checkLimit("--limit", k.Limit); err != nil {
		return advice.Usage(err, "")
	}
	return inOffice(p, ctx, &k.adminFlags, false, func(ctx context.Context, o *office) error {
		all, err := o.BlockedKeys(ctx, admin.KeyQuery{Route: k.Route, Key: k.Key, Limit: k.Limit})
		if err != nil {
			return err
		}
		status, err := o.Status(ctx, admin.StatusOptions{RoutesOnly: true})
		if err != nil {
			return err
		}
		backlogs := admintext.Backlogs(&status, k.Route, k.Key, k.Limit)
		switch {
		case o.json:
			return printJSON(p.Stdout, struct {
				admin.BlockedKeys
				Backlogs []admin.Backlog `json:"backlogs,omitempty"`
			}{all, backlogs})
		case all.Total == 0:
			err = printLines(p.Stdout, "no blocked keys")
		default:
			err = o.printKeys(all, k.Wide, status.At)
		}
		return cmp.Or(err, o.printBacklogs(backlogs, k.Wide))
	})
}

func (o *office) printKeys(all admin.BlockedKeys, wide bool, now time.Time) error {
	t := newTable(o.p.Stdout)
	t.row("BLOCKED KEY", "ROUTE", "WAITING", "FOR", "HEAD", "STATE", "ERROR")
	for _, k := range all.Keys {
		head := []string{"", "", ""}
		if m := k.Head; m != nil {
			head = []string{m.Place.String(), texts.Safe(string(m.State)), cell(m.Error, 80, wide)}
		}
		t.row(append([]string{cell(k.Key, 40, wide), texts.Safe(k.Route), strconv.FormatInt(k.Waiting, 10), ago(k.Since, now, admin.Short)}, head...)...)
	}
	if err := t.flush(); err != nil {
		return err
	}
	lines := []string{"to let a key go on, give its HEAD and --route to retry, release or discard; only a failed one can be released"}
	if all.Total > int64(len(all.Keys)) {
		lines = append(lines, fmt.Sprintf("%d keys are blocked: %s", all.Total, o.config.Command(fmt.Sprint("keys --limit ", min(all.Total, admin.MaxLimit)))))
	}
	return printLines(o.p.Stdout, lines...)
}
