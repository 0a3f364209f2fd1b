package cli

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
)

type eraseCommand struct {
	adminFlags
	stateFlags
	byFlags
	KeysToo  bool `help:"Also erase the keys."`
	NoVacuum bool `help:"On SQLite, skip VACUUM. The erased data then stays in the file's free space."`
	DryRun   bool `help:"Report what would be erased without changing anything."`
	Yes      bool `short:"y" help:"Skip the confirmation prompt."`
}

func (*eraseCommand) Help() string {
	return `Permanently removes the payloads, headers and errors of messages on all routes, and the filters and notes of related audit entries. Relays can keep running. The output lists where copies may remain, such as brokers and backups.

Different topics can use the same key, such as customer 4711 and product 4711, so combine --key with --topic. The output counts by topic.

Unsent messages are discarded, and timers are deleted. To keep both, add --state sent, which selects only messages that all their routes have sent. --state timer selects only timers.

Examples:

  postrider erase --topic customers --key 4711 --dry-run
  postrider erase --topic signup --key anna@example.com --keys-too --note 'request 2291'
  postrider erase --payload anna@example.com --state sent
  postrider erase --topic signup --until 30d --yes`
}

// The most topics that the text and the JSON list.
const topicsInText, topicsInJSON = 20, 1000

// eraseResult is the result of the command, and its JSON.
type eraseResult struct {
	DryRun     bool     `json:"dry_run"`
	Matched    int      `json:"matched"`
	Erased     int64    `json:"erased"`
	Objects    int      `json:"objects_deleted"`
	KeysRemain bool     `json:"keys_remain"`
	AuditID    int64    `json:"audit_id,omitempty"`
	NotFound   []string `json:"not_found,omitempty"`
	NotReached []string `json:"not_reached"`

	Counts       admin.Counts `json:"counts"`
	AuditCleared []int64      `json:"audit_entries_cleared,omitempty"`
	Vacuum       bool         `json:"vacuum,omitempty"`

	TimersMatched int   `json:"timers_matched"`
	TimersErased  int64 `json:"timers_erased"`
	// TimersKept match all filters except --state.
	TimersKept int `json:"timers_kept,omitempty"`

	Topics        []erasure.TopicCount `json:"topics"`
	TopicsOmitted int                  `json:"topics_omitted,omitempty"`

	timers *erasure.Timers
}

// count sets what the plan has found, or erased.
func (r *eraseResult) count(plan *erasure.Plan) {
	all := plan.Topics()
	listed := min(len(all), topicsInJSON)
	r.Matched, r.Topics, r.TopicsOmitted = plan.Count(), all[:listed], len(all)-listed
}

func (e *eraseCommand) Run(p *process, ctx context.Context) error {
	besidesState := e.text()
	if besidesState.States = nil; reflect.ValueOf(besidesState).IsZero() {
		return advice.Usage(errors.New("no message ID or filter other than --state is given"), "give IDs, or select messages with --key, --topic, --type, --payload, --since or --until")
	}
	return inEachShard(p, ctx, &e.adminFlags, !e.DryRun, func(ctx context.Context, o *office) error {
		store := o.store.Eraser()
		result := eraseResult{DryRun: e.DryRun, KeysRemain: !e.KeysToo}
		plan, err := e.plan(ctx, o, store, &result)
		if err != nil {
			return explainDeniedErasure(err)
		}
		if !e.DryRun {
			if err := e.erase(ctx, o, store, plan, &result); err != nil {
				return err
			}
		}
		if err := result.print(o); err != nil || len(result.NotFound) == 0 {
			return err
		}
		return &advice.AlreadySaid{Err: errors.New("not all messages were found")}
	})
}

// plan finds the messages, and describes all that the erasure changes.
func (e *eraseCommand) plan(ctx context.Context, o *office, store erasure.Store, result *eraseResult) (*erasure.Plan, error) {
	layout, err := o.Layout(ctx)
	if err != nil {
		return nil, err
	}
	f, err := parseFilter(e.text(), layout.Now)
	if err != nil {
		return nil, err
	}
	for i, at := range f.Places {
		if f.Places[i], err = o.Locate(ctx, &layout, at); err != nil {
			return nil, err
		}
	}
	patterns, err := topics.Patterns(adminview.Topics(&f))
	if err != nil {
		return nil, advice.Usage(err, "select its messages by ID or key")
	}
	onlyTimers := f.Only(admin.Timer)
	erasesTimers := len(f.States) == 0 || onlyTimers
	result.timers, err = erasure.FindTimers(ctx, admin.WithCurrentNames(o.store), layout, f)
	if errors.Is(err, timers.ErrDenied) && !erasesTimers {
		result.timers, err = &erasure.Timers{}, nil
	}
	if err != nil {
		return nil, err
	}
	shards := layout.Shards
	if onlyTimers {
		shards = 0
	}
	plan, err := erasure.NewPlan(ctx, store, erasure.Selection{
		Key: f.Key, KeyPrefix: f.KeyPrefix, Topics: patterns, Type: f.Type, IDs: f.IDs, Places: f.Places, Since: f.Since, Until: f.Until,
	}, shards)
	if err != nil {
		return nil, err
	}
	if result.Counts, err = plan.Narrow(ctx, admin.WithCurrentNames(o.store), &layout, &f); err != nil {
		return nil, err
	}
	if erasesTimers {
		plan.Include(result.timers)
		result.TimersMatched = result.timers.Count()
	} else {
		result.TimersKept, result.timers = result.timers.Count(), &erasure.Timers{}
	}
	if result.AuditCleared, err = plan.AuditEntries(ctx); err != nil {
		return nil, err
	}
	result.count(plan)
	result.NotFound = plan.Missing()
	if result.NotReached, err = notReached(ctx, store, o.config); err != nil {
		return nil, err
	}
	return plan, e.planVacuum(ctx, store, result)
}

// planVacuum decides whether the file is vacuumed. Other tables must keep their rowids, because the
// application or a full-text index may refer to them.
func (e *eraseCommand) planVacuum(ctx context.Context, store erasure.Store, result *eraseResult) error {
	needed, tables, err := store.PlanVacuum(ctx)
	switch {
	case err != nil || !needed:
		return err
	case len(tables) > 0:
		result.NotReached = append(result.NotReached, "the free space of the file, because VACUUM would change the rowids of these tables: "+
			phrase.List(tables)+". Create an index on any column of each, and run this command again")
	case e.NoVacuum:
		result.NotReached = append(result.NotReached, "the free space of the file, until you run this command without --no-vacuum")
	default:
		result.Vacuum = true
	}
	return nil
}

func explainDeniedErasure(err error) error {
	if !databases.IsDenied(err) {
		return err
	}
	return &advice.Failure{Code: advice.ExitFinding, Err: err,
		Next: "connect as an operator. After an upgrade, the owner first has to run the script of 'postrider migrate print --roles' again"}
}

// erase asks the operator, and does the work.
func (e *eraseCommand) erase(ctx context.Context, o *office, store erasure.Store, plan *erasure.Plan, result *eraseResult) error {
	if !e.Yes {
		what := "erase " + messagesAndTimers(result.Matched, result.TimersMatched) + " permanently"
		if result.Vacuum {
			what += ", and vacuum the file while other writers wait"
		}
		if err := o.p.confirm(what, "use --dry-run to see more, or --yes to do it", result.details(true)...); err != nil {
			return err
		}
	}
	line := o.p.progress()
	defer line.clear()
	options := erasure.Options{Keys: e.KeysToo, By: e.who(), Note: e.Note, Progress: line.show}
	if places := largePlaces(o.config); len(places) > 0 {
		options.Objects = func(ctx context.Context, ids []uuid.UUID) error {
			n, err := publishers.EraseObjects(ctx, places, ids)
			result.Objects += n
			return err
		}
	}
	entry, err := plan.Run(ctx, options)
	if err == nil && result.Vacuum {
		line.show("vacuuming the file")
		err = store.Vacuum(ctx)
	}
	result.count(plan) // timers may have become messages
	result.TimersErased = result.timers.Deleted
	result.Erased, result.AuditID = entry.Count-result.TimersErased, entry.ID
	switch {
	case err == nil:
		return nil
	case databases.IsDenied(err):
		return explainDeniedErasure(err)
	case entry.ID != 0:
		return &advice.Failure{Code: advice.ExitFinding, Next: "run the same command again to finish it",
			Err: fmt.Errorf("the erasure is not complete: it stopped after %s: %w", messagesAndTimers(int(result.Erased), int(result.TimersErased)), err)}
	}
	return err
}

// messagesAndTimers returns a text such as "4 messages and 1 timer".
func messagesAndTimers(messageCount, timerCount int) string {
	switch {
	case timerCount == 0:
		return phrase.Count(messageCount, "message")
	case messageCount == 0:
		return phrase.Count(timerCount, "timer")
	}
	return phrase.Count(messageCount, "message") + " and " + phrase.Count(timerCount, "timer")
}

// largePlaces returns the places in S3 that the routes use, each once.
func largePlaces(c *config.Config) (places []config.LargePayloads) {
	for i := range c.Routes {
		large := c.Routes[i].LargePayloads
		if large.To != "" && !slices.ContainsFunc(places, func(p config.LargePayloads) bool { return p.To == large.To }) {
			places = append(places, large)
		}
	}
	return places
}

// notReached lists where copies can remain.
func notReached(ctx context.Context, store erasure.Store, c *config.Config) ([]string, error) {
	all := []string{"brokers, their dead letters, and consumers", "backups, and the logs of relays"}
	if kind, _ := databases.Find(c.Database.Kind); kind.Remains != nil {
		all = append(all, kind.Remains...)
	}
	if len(largePlaces(c)) == 0 {
		all = append(all, "objects in S3, if there are any: this configuration has no route with large_payloads")
	} else {
		all = append(all, "objects in S3 whose messages are no longer stored, and old versions of objects")
	}
	tables, err := store.Adopted(ctx)
	for _, name := range tables {
		all = append(all, "the adopted table "+name)
	}
	return all, err
}

// details lists the changes. preview means that the operator can still choose other messages.
func (r *eraseResult) details(preview bool) []string {
	lines := append(r.topicLines(), countLines(r.Counts, 0)...)
	if len(r.AuditCleared) > 0 {
		lines = append(lines, "  audit entries that lose their filter and note: "+strings.Trim(fmt.Sprint(r.AuditCleared), "[]"))
	}
	if r.Matched+r.TimersMatched+len(r.AuditCleared) > 0 {
		lines = append(lines, "  status hides the relays' current errors until they recur")
	}
	if preview && len(r.Topics) > 1 {
		lines = append(lines, "To erase only some of these topics, use --topic.")
	}
	if r.Counts.Unsent > 0 {
		lines = append(lines, "Later messages of the same keys are sent without the erased ones, also if a failed one has blocked them.")
	}
	if preview && r.TimersMatched > 0 {
		lines = append(lines, "Timers are deleted, and never fire. To keep them and the unsent messages, use --state sent.")
	} else if preview && r.Counts.Unsent > 0 {
		lines = append(lines, "To keep the unsent messages, use --state sent.")
	}
	if r.TimersKept > 0 {
		lines = append(lines, "--state leaves out "+phrase.Count(r.TimersKept, "matching timer")+". To erase timers, use --state timer.")
	}
	return lines
}

func (r *eraseResult) topicLines() (lines []string) {
	listed := min(len(r.Topics), topicsInText)
	for _, t := range r.Topics[:listed] {
		lines = append(lines, "  topic "+phrase.Name(t.Topic)+": "+messagesAndTimers(t.Messages, t.Timers))
	}
	if more := len(r.Topics) - listed + r.TopicsOmitted; more > 0 {
		lines = append(lines, "  and "+phrase.Count(more, "more topic"))
	}
	return lines
}

func (r *eraseResult) print(o *office) error {
	if o.json {
		return printJSON(o.p.Stdout, r)
	}
	timerCount := int(r.TimersErased)
	if r.DryRun {
		timerCount = r.TimersMatched
	}
	count := messagesAndTimers(r.Matched, timerCount)
	lines := []string{fmt.Sprintf("erased %s (audit entry %d)", count, r.AuditID)}
	switch {
	case r.Matched+timerCount == 0:
		lines[0] = "no messages match"
	case r.DryRun:
		lines[0] = "would erase " + count
	}
	lines = append(lines, r.details(r.DryRun)...)
	if r.Vacuum && r.DryRun {
		lines = append(lines, "would vacuum the file while other writers wait")
	} else if r.Vacuum {
		lines = append(lines, "vacuumed the file, so no erased data remains in its free space")
	}
	if r.Objects > 0 {
		lines = append(lines, "deleted "+phrase.Count(r.Objects, "object")+" in S3")
	}
	if len(r.NotFound) > 0 {
		lines = append(lines, "not found: "+strings.Join(r.NotFound, ", "))
	}
	if r.Matched > 0 && r.KeysRemain {
		lines = append(lines, "Ids, topics, types, times and keys remain. --keys-too removes the keys.")
	} else if r.Matched > 0 {
		lines = append(lines, "Ids, topics, types and times remain. The keys are removed.")
	}
	lines = append(lines, "", "Copies can remain in:")
	for _, place := range r.NotReached {
		lines = append(lines, "  - "+display.Safe(place))
	}
	return printLines(o.p.Stdout, lines...)
}
