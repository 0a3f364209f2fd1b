package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/adopt"
	"github.com/postrider/postrider/program/internal/display"
)

// adoption chooses the step of `postrider adopt`, and prints what it did and what comes next.
type adoption struct {
	adopt.Adopter
	flags   *adoptCommand
	options adopt.Options
	out     io.Writer
	process *process
	// answered has the flags for the operator's answers, each after a blank.
	answered string
}

const addYes = "Dry run. Nothing was changed. To apply this, run the same command with --yes."

func (a *adoption) run(ctx context.Context) error {
	t, err := a.Find(ctx, a.flags.Table)
	if err != nil {
		return err
	}
	if t.Orphaned != nil && (a.flags.Repair || a.flags.Undo) {
		t.Adopted = t.Orphaned
	}
	f, record := a.flags, t.Adopted
	refuse := func(why, flags string) error {
		return &adopt.Refusal{Why: t.Name + " " + why, Next: a.Command((&adopted.Table{Source: t.Name}).Command(flags))}
	}
	switch {
	case record == nil && f.Undo:
		return a.say("Nothing to do: " + t.Name + " is not adopted.")
	case record == nil && t.Orphaned != nil && !f.Print:
		return refuse("has lost its trigger, but route "+t.Orphaned.Route+" still expects its rows", "--repair")
	case record == nil && (f.Switch || f.Again || f.Repair):
		return refuse("is not adopted yet", "   # shows the plan")
	case record == nil || f.Print:
		return a.begin(ctx, t)
	case record.Stage == adopted.Moving && (f.Move || f.Repair) && f.Yes:
		return a.move(ctx)
	case record.Stage == adopted.Moving:
		return refuse("has an unfinished --move, and its rows are not sent until the move is finished", "--move --yes")
	case f.Undo:
		return a.undo(ctx, t)
	case record.Stage == adopted.Undoing:
		return refuse("has an unfinished --undo", "--undo --yes")
	case f.Repair:
		return a.repair(ctx, t)
	case f.Again:
		return a.again(ctx, t)
	case f.describesLayout() || f.Move && record.Stage == adopted.Overlap:
		return refuse("is already adopted", "--undo    # only if you want to adopt it again with other flags")
	case record.Stage == adopted.Switched:
		return a.say("Nothing to do: route " + record.Route + " already sends the rows of " + t.Name + ".")
	case f.Switch:
		return a.switchOver(ctx, t)
	}
	return a.sayOverlap(record)
}

func (a *adoption) begin(ctx context.Context, t *adopt.Table) error {
	plan, err := a.plan(ctx, t)
	if err == nil && a.flags.Move {
		err = a.PlanMove(ctx, plan, a.moveOptions())
	}
	if err != nil {
		return err
	}
	script, err := a.Script(plan)
	if err != nil {
		return err
	}
	if !a.flags.NoTransaction {
		script = string(pgtx.Write) + ";\n" + pgtx.LimitScript + ";\n" + script + "COMMIT;\n"
	}
	if a.flags.Print {
		for _, warning := range plan.Warnings {
			fmt.Fprintln(a.process.Stderr, "warning: "+display.Safe(warning))
		}
		_, err := io.WriteString(a.out, script)
		return err
	}
	if err := a.sayPlan(plan); err != nil {
		return err
	}
	if !a.flags.Yes {
		return a.sayNotDone(plan)
	}
	if err := a.Install(ctx, plan); err != nil {
		return err
	}
	if a.flags.Move {
		return a.move(ctx)
	}
	return a.sayOverlap(&plan.Table)
}

func (a *adoption) again(ctx context.Context, t *adopt.Table) error {
	plan, err := a.plan(ctx, t)
	if err != nil {
		return err
	}
	if err := a.sayPlan(plan); err != nil {
		return err
	}
	if !a.flags.Yes {
		return errors.Join(a.say("This replaces the trigger and its functions. Route "+plan.Route+" and its messages are not changed."), a.sayNotDone(plan))
	}
	if err := a.Install(ctx, plan); err != nil {
		return err
	}
	return a.say("Upgraded the trigger on " + t.Name + " to this version. Messages that were already enqueued are unchanged.")
}

func (a *adoption) moveOptions() adopt.MoveOptions {
	return adopt.MoveOptions{Unsent: a.flags.Unsent, Order: a.flags.Order}
}

func (a *adoption) move(ctx context.Context) error {
	t, err := a.Find(ctx, a.flags.Table)
	if err != nil {
		return err
	}
	n, err := a.Move(ctx, t, a.moveOptions())
	if err != nil {
		return err
	}
	done := "Moved " + phrase.Count(int(n), "row") + "."
	refused, err := a.Refused(ctx, t)
	if refused > 0 {
		done += " Rejected and not sent: " + phrase.Count(int(refused), "row") + "."
	}
	return errors.Join(a.saySwitched(t.Adopted, done), err)
}

func (a *adoption) switchOver(ctx context.Context, t *adopt.Table) error {
	n, left, err := a.Switch(ctx, t, a.flags.Unsent, !a.flags.Yes)
	if err != nil {
		return err
	}
	start := "The route starts with " + phrase.Count(int(n), "message") + " to send."
	if n > 0 {
		start += " The old relay may already have sent some of them, so consumers can get duplicates."
	}
	start = strings.TrimSpace(start + " " + left)
	if !a.flags.Yes {
		return a.say("The old relay has sent all rows from before the trigger was installed. You can stop it and switch.", start, addYes)
	}
	return a.saySwitched(t.Adopted, "Switched. "+start)
}

func (a *adoption) undo(ctx context.Context, t *adopt.Table) error {
	names, err := routenames.Read(ctx, postgres.Coverage(a.DB, a.Schema))
	if err != nil {
		return err
	}
	route := names.Current(t.Adopted.Route) // its first name may mean another route now
	switch {
	case a.flags.Yes:
	case t.Adopted.Stage == adopted.Overlap:
		return a.say("This drops the trigger on "+t.Name+" and its functions.", addYes)
	default:
		return a.say("This drops the trigger on "+t.Name+", and waits until route "+route+" has sent its last messages. Keep its relay running.", addYes)
	}
	notes, err := a.Undo(ctx, t)
	if err != nil {
		return errors.Join(err, a.say(notes...)) // the next run does not repeat the notes
	}
	return a.say(append(notes, "Removed the trigger from "+t.Name+". Postrider no longer sends its new rows. Next steps:",
		"  1. Start the old relay, if it is not running.",
		"  2. Stop Postrider's relay, or remove route "+route+" from its configuration.",
		"  3. Remove the route:",
		"       "+a.Command("route remove "+route+" --yes"),
		"The table's messages stay in Postrider's tables until retention deletes them. A new route would send them again, unless it has the setting \"start: now\".")...)
}

func (a *adoption) sayOverlap(t *adopted.Table) error {
	return a.say("The trigger enqueues the new rows of "+t.Source+". Route "+t.Route+" is paused, and the old relay keeps sending until you switch. Next steps:",
		"  1. Start Postrider's relay. It sends nothing before the switch:",
		"       "+a.relayCommand(t),
		"  2. Check that the old relay has sent the rows from before the trigger was installed:",
		"       "+a.Command(t.Command("--switch")),
		"  3. Stop the old relay. Let it finish its batch, or Postrider sends that batch again.",
		"  4. Switch to Postrider:",
		"       "+a.Command(t.Command("--switch --yes")))
}

func (a *adoption) saySwitched(t *adopted.Table, done string) error {
	lines := []string{done, "Route " + t.Route + " now sends the rows of " + t.Source + ". If its relay is not running, start it:", "  " + a.relayCommand(t),
		"Check that no row was rejected:", "  " + a.Command("status")}
	if t.Slot != "" {
		lines = append(lines, "Drop Debezium's slot, or its write-ahead log (WAL) will fill the disk. In SQL:", "  SELECT pg_drop_replication_slot("+postgres.Literal(t.Slot)+");")
	}
	return a.say(lines...)
}

func (a *adoption) relayCommand(t *adopted.Table) string {
	to := "DESTINATION"
	if t.Slot != "" {
		to = "'kafka://HOST:9092/{topic}'"
	}
	return a.Command("relay --to " + to + " --route " + t.Route)
}

// say prints lines that contain names from the database.
func (a *adoption) say(lines ...string) error {
	for i := range lines {
		lines[i] = display.Safe(lines[i])
	}
	return printLines(a.out, lines...)
}

func (a *adoption) repair(ctx context.Context, t *adopt.Table) error {
	plan, missed, err := a.PlanRepair(ctx, t, a.options, a.moveOptions())
	if err != nil {
		return err
	}
	if plan.Parts != nil {
		err = a.sayPlan(plan)
	} else if plan.Notes != nil {
		err = a.say(plan.Notes...)
	}
	if err != nil {
		return err
	}
	if !a.flags.Yes {
		return a.say("This recreates the trigger on "+t.Name+" and enqueues "+phrase.Count(int(missed), "missed row")+".", addYes)
	}
	if err := a.Repair(ctx, plan); err != nil {
		return err
	}
	done := "Repaired the trigger on " + t.Name + ". New rows are enqueued again."
	if !plan.Repaired {
		return a.say(done + " The old relay sends the rows that the trigger missed.")
	}
	t.Adopted = &plan.Table
	if missed, err = a.Move(ctx, t, a.moveOptions()); err != nil {
		return err
	}
	if plan.RelayMarks {
		if err := a.MarkStored(ctx, t.Adopted); err != nil {
			return err
		}
	}
	return a.say(done, "Enqueued "+phrase.Count(int(missed), "missed row")+". Rows that were deleted while the trigger was broken cannot be sent.")
}
