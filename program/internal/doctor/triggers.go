package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/adopt"
	"github.com/postrider/postrider/program/internal/display"
)

// adoptedTable is an adopted table, and the partitions that had unsent rows when they were attached.
type adoptedTable struct {
	*adopted.Table
	attached answer[[]string]
	fault    answer[adopted.Fault]
	guesses  answer[[]adopt.Guess]
}

func askAdopted(ctx context.Context, db adopted.Querier, schema string) (tables []adoptedTable, err error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	all, err := adopted.All(ctx, db, schema)
	for _, t := range all {
		if t.Source != "" {
			rows, _ := db.Query(ctx, "SELECT "+t.Object("attached")+"()")
			tables = append(tables, adoptedTable{t, answered(pgx.CollectRows(rows, pgx.RowTo[string])), answered(t.Check(ctx, db)),
				answered(adopt.UnconfirmedGuesses(ctx, db, t))})
		}
	}
	return tables, err
}

// checkAdoptedGuesses reports columns that skip, delay or overwrite rows only because of their names.
func checkAdoptedGuesses(f *facts) (found []Result) {
	for _, t := range f.adopted.is {
		if t.guesses.err != nil {
			found = append(found, cannotTell(t.guesses.err)...)
		}
		for _, g := range t.guesses.is {
			found = append(found, warning(g.Problem+". Skipped rows are never sent, even if you change the mapping later.",
				f.run(t.Command("--again --yes --map "+cmdline.Quote(g.Part+"="+g.Column)), "if the column has that meaning"),
				f.run(t.Command("--again --yes --map "+cmdline.Quote(g.Part+"=")), "if the column is business data"))...)
		}
	}
	return found
}

// checkAdopted reports rows that came into an adopted table without an INSERT. The check of the
// routes reports faults and refused rows.
func checkAdopted(f *facts) (found []Result) {
	if f.adopted.err != nil && f.status.err == nil {
		return cannotTell(f.adopted.err)
	}
	for _, t := range f.adopted.is {
		switch {
		case t.attached.err != nil:
			found = append(found, cannotTell(t.attached.err)...)
		case len(t.attached.is) == 0 && t.fault.is.Why == "":
			found = append(found, fine("route "+t.Route+" sends the rows of "+t.Source)...)
		}
		for _, partition := range t.attached.is {
			found = append(found, warning(fmt.Sprintf("partition %s had rows when it was attached to %s. They were not enqueued, so they are not sent.", partition, t.Source),
				phrase.Say("If they are history that was already delivered, do nothing. Otherwise enqueue them:"),
				f.run(t.Command("--repair"), "counts the table's unsent rows that have no message; add --yes to enqueue them"))...)
		}
	}
	return found
}

// checkAdoptedVersion reports tables that have the first trigger.
func checkAdoptedVersion(f *facts) (found []Result) {
	for _, t := range f.adopted.is {
		if t.Version == 0 {
			found = append(found, warning("the trigger on "+t.Source+" is from an older version. It changes the result of lastval() in your application, and can break a data-only restore.",
				phrase.Say("Upgrade the trigger, which needs no downtime:"), display.WithFlags(f.Config, t.AgainCommand()))...)
		}
	}
	return found
}

// checkCaptured lists the captured tables that work. The check of the routes reports the others.
func checkCaptured(f *facts) (found []Result) {
	for _, t := range f.status.is.Captured {
		if t.Problem == "" {
			found = append(found, fine(adminview.Captured(t))...)
		}
	}
	return found
}
