package pgstore

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/captured"
	"github.com/postrider/postrider/internal/text/storetext"
)

// findCaptured lists the captured tables, and looks for those whose changes do not all become messages.
func findCaptured(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	all, err := captured.All(ctx, tx, schema.Name())
	if err != nil || len(all) == 0 {
		return err
	}
	backfills, err := captured.Backfills(ctx, tx, schema.Name())
	for _, t := range all {
		words := storetext.Captured{Table: cmp.Or(t.Fault.Name, t.CapturedAs()), Topic: t.Topic, Repair: t.RepairSQL(), Notes: t.RepairNotes()}
		s.Captured = append(s.Captured, admin.CapturedTable{Table: words.Table, Topic: t.Topic, Key: t.Key, Columns: t.Columns,
			Problem: cmp.Or(t.Fault.Why, t.Gap), Backfills: backfills[t.Name]})
		switch {
		case t.Fault.Name == "":
			s.Found = append(s.Found, words.Dropped())
		case t.Fault.Why != "":
			s.Found = append(s.Found, words.Broken(t.Fault.Why))
		case t.Unrecorded:
			s.Found = append(s.Found, words.Unrecorded())
		case t.Gap != "":
			s.Found = append(s.Found, words.PartitionsChanged(t.Gap))
		case t.Fault.Renamed:
			s.Found = append(s.Found, words.Renamed(t.CapturedAs()))
		case t.Fault.RenamedColumns != nil:
			s.Found = append(s.Found, words.ColumnsRenamed(t.Fault.RenamedColumns))
		}
	}
	return err
}
