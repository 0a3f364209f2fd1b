package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

// A finder looks for one kind of trouble that the figures of a Status do not show.
// It adds an admin.Finding to s.Found for each case. s has its figures already.
// An error means that the finder cannot tell, and ends the whole Status.
type finder func(ctx context.Context, tx pgx.Tx, schema Schema, o admin.StatusOptions, s *admin.Status) error

// finders run in this order. Each is in a file of its own.
var finders = []finder{
	findReadOnly,
	findLockers,
	findInboxHolders,
	findLogProblems,
	findHidden,
	findOverdue,
	findLargeSlots,
	findSequences,
	findAdopted,
	findCaptured,
	findOutdatedTriggers,
	findUnrecordedAdoptions,
}
