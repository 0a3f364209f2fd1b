package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/erasure"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/program/internal/texts"
)

type eraseCommand struct {
	adminFlags
	byFlags
	Messages []string `arg:"" optional:"" name:"message" help:"Ids of messages, or their places (SHARD/NUMBER, such as 2/4711)."`
	Key      *string  `placeholder:"KEY" help:"Only messages with exactly this key."`
	Topic    string   `type:"filled" placeholder:"TOPIC" help:"Only messages with this topic. Patterns such as billing.* work, too."`
	Type     string   `type:"filled" placeholder:"TYPE" help:"Only messages with this type."`
	Since    string   `type:"filled" placeholder:"TIME" help:"Only messages enqueued at this time or later: 90m (ago), 2d, 2026-11-30 or 2026-11-30T16:00:00Z."`
	Until    string   `type:"filled" placeholder:"TIME" help:"Only messages enqueued before this time."`
	KeysToo  bool     `help:"Also remove the keys of the messages."`
	NoVacuum bool     `help:"On SQLite, do not write the file anew. Its free space then keeps the erased data."`
	DryRun   bool     `help:"Only count the messages."`
	Yes      bool     `short:"y" help:"Do not ask."`
}

func (*eraseCommand) Help() string {
	return `Removes the payloads, headers and errors of messages for good, on all routes. Messages that are not sent yet are discarded. Relays can keep running. The command counts the messages and asks first. It also says what it cannot reach, such as brokers and backups.

Examples:

  postrider erase --key 4711 --dry-run
  postrider erase --key anna@example.com --keys-too --note 'request 2291'
  postrider erase --topic signup --until 30d --yes`
}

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

	vacuumed bool
}

func (e *eraseCommand) Run(p *process, ctx context.Context) error {
	// An empty key comes from a variable that is not set. It would select the messages of other people.
	if e.Key != nil && *e.Key == "" {
		return advice.Usage(errors.New("--key is empty"), "give a key. To erase messages without a key, give their ids or --topic")
	}
	if e.Key == nil && len(e.Messages) == 0 && e.Topic+e.Type+e.Since+e.Until == "" {
		return advice.Usage(errors.New("neither messages nor a filter are given"), "give ids, or choose messages with --key, --topic, --type, --since or --until")
	}
	return inOffice(p, ctx, &e.adminFlags, !e.DryRun, func(ctx context.Context, o *office) error {
		layout, err := o.Layout(ctx)
		if err != nil {
			return err
		}
		selection, err := e.selection(layout.Now)
		if err != nil {
			return err
		}
		can, ok := o.store.(contract.Erasable[erasure.Store])
		if !ok {
			return errors.New("this database cannot erase messages")
		}
		store := can.Eraser()
		plan, err := erasure.NewPlan(ctx, store, selection, layout.Shards)
		if err != nil {
			return err
		}
		result := eraseResult{DryRun: e.DryRun, Matched: plan.Count(), KeysRemain: !e.KeysToo, NotFound: plan.Missing()}
		if result.NotReached, err = e.notReached(ctx, store, o.config); err != nil {
			return err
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

func (e *eraseCommand) selection(now time.Time) (erasure.Selection, error) {
	flags := filterFlags{Key: e.Key, Topic: e.Topic, Type: e.Type, Since: e.Since, Until: e.Until}
	f, err := flags.filter(e.Messages, now)
	return erasure.Selection{Key: f.Key, Topic: f.Topic, Type: f.Type, IDs: f.IDs, Places: f.Places, Since: f.Since, Until: f.Until}, err
}

// erase asks the operator, and does the work.
func (e *eraseCommand) erase(ctx context.Context, o *office, store erasure.Store, plan *erasure.Plan, result *eraseResult) error {
	file, vacuums := store.(contract.Vacuumer)
	vacuums = vacuums && !e.NoVacuum
	if !e.Yes {
		what := "erase " + texts.Count(result.Matched, "message") + " for good"
		if vacuums {
			what += ", and write the file anew while other writers wait"
		}
		if err := o.p.confirm(what, "use --dry-run to see more, or --yes to do it"); err != nil {
			return err
		}
	}
	line := o.p.progress()
	defer line.clear()
	options := erasure.Options{Keys: e.KeysToo, By: e.who(), Note: e.Note, Progress: line.show}
	if places := largePlaces(o.config); len(places) > 0 {
		options.Objects = func(ctx context.Context, ids []uuid.UUID) (err error) {
			result.Objects, err = publishers.EraseObjects(ctx, places, ids)
			return err
		}
	}
	entry, err := plan.Run(ctx, options)
	if err == nil && vacuums {
		line.show("writing the file anew")
		err = file.Vacuum(ctx)
		result.vacuumed = err == nil
	}
	result.Erased, result.AuditID = entry.Count, entry.ID
	switch {
	case err == nil:
		return nil
	case databases.IsDenied(err):
		return &advice.Failure{Code: advice.ExitFinding, Err: err,
			Next: "connect as an operator. After an upgrade, the owner first has to run the script of 'postrider migrate print --roles' again"}
	case entry.ID != 0:
		return &advice.Failure{Code: advice.ExitFinding, Next: "run the same command again to finish it",
			Err: fmt.Errorf("the erasure is not complete, after %s: %w", texts.Count(int(entry.Count), "message"), err)}
	}
	return err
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
func (e *eraseCommand) notReached(ctx context.Context, store erasure.Store, c *config.Config) ([]string, error) {
	all := []string{"brokers, their dead letters, and consumers", "backups, and the logs of relays"}
	if kind, _ := databases.Find(c.Database.Kind); kind.Remains != nil {
		all = append(all, kind.Remains...)
	} else if e.NoVacuum {
		all = append(all, "the free space of the file, until you run VACUUM")
	}
	if len(largePlaces(c)) == 0 {
		all = append(all, "objects in S3, if there are any: these settings have no route with large_payloads")
	} else {
		all = append(all, "objects in S3 whose messages are no longer stored, and old versions of objects")
	}
	tables, err := store.Adopted(ctx)
	for _, name := range tables {
		all = append(all, "the adopted table "+name)
	}
	return all, err
}

func (r *eraseResult) print(o *office) error {
	if o.json {
		return printJSON(o.p.Stdout, r)
	}
	count := texts.Count(r.Matched, "message")
	lines := []string{fmt.Sprintf("erased %s (audit entry %d)", count, r.AuditID)}
	switch {
	case r.Matched == 0:
		lines[0] = "no messages match"
	case r.DryRun:
		lines[0] = "would erase " + count
	}
	if r.vacuumed {
		lines = append(lines, "wrote the file anew, so it keeps nothing that was erased now or earlier")
	}
	if r.Objects > 0 {
		lines = append(lines, "deleted "+texts.Count(r.Objects, "object")+" in S3")
	}
	if len(r.NotFound) > 0 {
		lines = append(lines, "not found: "+strings.Join(r.NotFound, ", "))
	}
	if r.Matched > 0 && r.KeysRemain {
		lines = append(lines, "Ids, topics, types, times and keys remain. --keys-too removes the keys.")
	} else if r.Matched > 0 {
		lines = append(lines, "Ids, topics, types and times remain. The keys do not.")
	}
	lines = append(lines, "", "Copies can remain in:")
	for _, place := range r.NotReached {
		lines = append(lines, "  - "+texts.Safe(place))
	}
	return printLines(o.p.Stdout, lines...)
}
