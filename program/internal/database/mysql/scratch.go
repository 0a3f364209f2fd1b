package mysql

import (
	"context"
	"errors"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/prove"
)

const scratchGrant = "GRANT ALL ON `postrider\\_prove\\_%`.* TO …"

// Scratch creates the outbox of a run of postrider prove in a new database.
func Scratch(ctx context.Context, c *config.Config, run *prove.Config) error {
	settings, err := settingsOf(c.Database)
	if err != nil {
		return err
	}
	server, err := openPool(settings)
	if err != nil {
		return err
	}
	server.SetMaxIdleConns(0) // a restart would break them
	ctx, cancel := context.WithTimeout(ctx, prove.ServerTimeout)
	defer cancel()
	if err := server.PingContext(ctx); err != nil {
		return CannotConnect(c, errors.Join(err, server.Close()))
	}
	if run.Database, err = prove.CreateMySQL(ctx, server, settings, c.Database.URL.Reveal(), run.Name); err != nil {
		return prove.CannotCreate(errors.Join(err, server.Close()), "use the primary, and a user who may create such databases: "+scratchGrant)
	}
	drop := run.Database.Delete
	run.Database.Delete = func(ctx context.Context) error { return errors.Join(drop(ctx), server.Close()) }
	return nil
}
