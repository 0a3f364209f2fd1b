package postgres

import (
	"context"
	"errors"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/prove"
)

// Scratch creates the outbox of a run of postrider prove in a new schema.
func Scratch(ctx context.Context, c *config.Config, run *prove.Config) error {
	p, err := connectPostgres(ctx, c, database.Opening{}) // each of its hosts has a time limit of its own
	if err != nil {
		return err
	}
	if p.session.pooled && c.Source == config.SourceWAL {
		p.Pool.Close()
		return advice.Usage(errors.New("--source is wal, but the database is behind a pooler"), "give the URL of the server itself")
	}
	if p.session.pooled {
		run.Source = config.SourcePoll
	}
	ctx, cancel := context.WithTimeout(ctx, prove.ServerTimeout)
	defer cancel()
	if run.Database, err = prove.CreateSchema(ctx, p.Pool, c.Database.URL.Reveal(), run.Name, run.Source != config.SourcePoll); err != nil {
		p.Pool.Close()
		return prove.CannotCreate(err, "use the primary, and a role that may create schemas: GRANT CREATE ON DATABASE … TO …")
	}
	drop := run.Database.Delete
	run.Database.Delete = func(ctx context.Context) error { return errors.Join(drop(ctx), p.Close()) }
	return nil
}
