package postgres

import (
	"context"
	"io/fs"
)

// Migrations are the ones of this version.
var Migrations fs.FS = migrationFiles

// InboxHolders lets a test choose the idle time.
var InboxHolders = inboxHolders

// MigrateWith is Migrate of a version that has other migrations.
func MigrateWith(ctx context.Context, files fs.FS, db DB, opts Options) ([]string, error) {
	h, err := readHistory(files)
	if err != nil {
		return nil, err
	}
	return h.migrate(ctx, db, opts)
}

// StatusWith is ReadStatus of such a version.
func StatusWith(ctx context.Context, files fs.FS, db DB, schema Schema) (Status, error) {
	h, err := readHistory(files)
	if err != nil {
		return Status{}, err
	}
	return h.status(ctx, db, schema)
}

// PrepareSplit runs only the transactions that come before the main one of a reshard.
func PrepareSplit(ctx context.Context, db DB, o ReshardOptions) error {
	return (&split{Admin: NewAdmin(db, ""), ReshardOptions: o}).prepare(ctx)
}

// UndoSplit cleans up as a failed reshard does.
func UndoSplit(ctx context.Context, db DB, o ReshardOptions) {
	(&split{Admin: NewAdmin(db, ""), ReshardOptions: o}).undoPreparation(ctx)
}
