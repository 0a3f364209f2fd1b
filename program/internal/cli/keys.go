package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

type keysCommand struct {
	adminFlags
	Route string `placeholder:"NAME" help:"Only on this route."`
	Key   string `placeholder:"KEY" help:"Only this key."`
	Limit int    `default:"50" placeholder:"N" help:"Maximum number of results (default: 50)."`
	Wide  bool   `help:"Print long keys and errors in full."`
}

func (*keysCommand) Help() string {
	return `A key is blocked while its messages wait for an earlier one, the HEAD. The longest wait is listed first. A key continues automatically when its HEAD is sent, also after an outage. If the HEAD has failed, pass it to retry, release or discard.

The keys and tenants with the largest backlogs follow, as reported by the running relays.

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
		backlogs := adminview.Backlogs(&status, k.Route, k.Key, k.Limit)
		switch {
		case o.json:
			return printJSON(p.Stdout, struct {
				admin.BlockedKeys
				Backlogs []storage.Backlog `json:"backlogs,omitempty"`
			}{all, backlogs})
		case all.Total == 0:
			err = printLines(p.Stdout, "no blocked keys")
		default:
			err = o.printKeys(all, k.Wide, &status)
		}
		return cmp.Or(err, o.printBacklogs(&status, backlogs, k.Wide))
	})
}

func (o *office) printKeys(all admin.BlockedKeys, wide bool, s *admin.Status) error {
	t := newTable(o.p.Stdout)
	t.row("BLOCKED KEY", "ROUTE", "WAITING", "FOR", "HEAD", "STATE", "ERROR")
	for _, k := range all.Keys {
		head := []string{"", "", ""}
		if m := k.Head; m != nil {
			head = []string{m.Place.String(), display.Safe(string(m.State)), cell(adminview.Cause(m.Standing), 80, wide)}
		}
		t.row(append([]string{cell(k.Key, 40, wide), display.Safe(k.Route), strconv.FormatInt(k.Waiting, 10), ago(k.Since, s.At, admin.Short)}, head...)...)
	}
	if err := t.flush(); err != nil {
		return err
	}
	lines := o.keyAdvice(all.Keys, s)
	if all.Total > int64(len(all.Keys)) {
		lines = append(lines, phrase.Count(all.Total, "key")+" are blocked in total:", "    "+o.config.Command(fmt.Sprint("keys --limit ", min(all.Total, admin.MaxLimit))))
	}
	return printLines(o.p.Stdout, lines...)
}

// keyAdvice says why the keys wait, with commands for the first key whose head has an error.
func (o *office) keyAdvice(keys []admin.BlockedKey, s *admin.Status) (lines []string) {
	var failed, rejected *admin.BlockedKey
	var stopped []string
	healthy, inCall, noFunction := false, false, false
	for i := range keys {
		k := &keys[i]
		switch why := whyStopped(s.Route(k.Route)); {
		case k.Head != nil && k.Head.State == outbox.StateFailed:
			failed = cmp.Or(failed, k)
		case why != "":
			if !slices.Contains(stopped, why) && len(stopped) < statusLines {
				stopped = append(stopped, why)
			}
		case k.Head != nil && k.Head.Wait.Reason == waits.NoFunction:
			noFunction = true
		case failedAnAttempt(k.Head):
			rejected = cmp.Or(rejected, k)
		case mayBeInCall(k.Head, s.At):
			inCall = true
		default:
			healthy = true
		}
	}
	lines = stopped
	if failed != nil {
		repair := o.headCommand(failed, "retry", "after you have fixed the cause: keeps the key's order")
		if failed.Head.Wait.Reason == waits.Incomplete {
			repair = "    (Its handler has committed only a part of its work, and cannot run again. Complete that by hand first.)"
		}
		lines = append(lines, "A key whose first message (HEAD) has failed stays blocked until you act. For key "+phrase.Name(failed.Key)+", run one of these:",
			repair,
			o.headCommand(failed, "release", "sends the later messages, and leaves this one failed"),
			o.headCommand(failed, "discard", "sends the later messages, and never this one"))
	}
	if rejected != nil {
		lines = append(lines, "A key whose first message (HEAD) is retrying continues when an attempt succeeds. To intervene for key "+phrase.Name(rejected.Key)+":",
			o.headCommand(rejected, "retry", "after you have fixed the cause: makes the next attempt now"))
		if rejected.Head.Holds {
			lines = append(lines, o.headCommand(rejected, "release", "sends the later messages, and lets this one fail"))
		}
		lines = append(lines, o.headCommand(rejected, "discard", "sends the later messages, and never this one"))
	}
	if noFunction {
		lines = append(lines, "A key whose first message (HEAD) has a type without a function waits until you deploy a function for that type, or ignore it.")
	}
	if inCall {
		lines = append(lines, "A key whose first message (HEAD) was in a call during a handover or a stop waits for that call. "+
			"If the call was cut off, or its process has ended, the key continues about one lease later.")
	}
	switch {
	case healthy && lines == nil:
		lines = append(lines, "These keys are only waiting for their turn, and continue automatically.")
	case healthy:
		lines = append(lines, "The other keys are only waiting for their turn, and continue automatically.")
	}
	return lines
}

func (o *office) headCommand(k *admin.BlockedKey, name, comment string) string {
	return "    " + display.Safe(o.config.Command(name+" "+k.Head.Place.String()+" "+cmdline.Flag("route", k.Route)+"    # "+comment))
}

// mayBeInCall reports whether a call holds a lease on a key's head, which may be nil. A discarded message is a head
// only while one does.
func mayBeInCall(head *admin.Item, now time.Time) bool {
	if head == nil || !head.Wait.Reason.IsLeftCall() {
		return false
	}
	return head.State == outbox.StateDiscarded || head.DueAt.After(now)
}

// failedAnAttempt reports whether a message, which may be nil, is retrying because of an error of its own.
func failedAnAttempt(m *admin.Item) bool {
	if m == nil || m.State != outbox.StateRetrying {
		return false
	}
	return m.Error != "" && !m.Queued && !m.Wait.Reason.IsSnooze(m.Class)
}

// whyStopped returns a line about the keys of a route that cannot send. It is empty if the route can
// send, or is nil.
func whyStopped(r *admin.RouteStatus) string {
	switch {
	case r == nil:
		return ""
	case r.Paused:
		return "The keys of " + subject(r) + " continue when you resume it."
	case r.Orphaned:
		return "The keys of " + subject(r) + " continue when a relay or worker runs it again."
	case inOutage(r):
		return "The keys of " + subject(r) + " are waiting for an outage to end, and then continue automatically, unless their HEAD has failed. Leave their waiting messages alone."
	}
	return ""
}

func inOutage(r *admin.RouteStatus) bool {
	return slices.ContainsFunc(r.Troubles, func(t storage.Trouble) bool { return t.Stops() })
}
